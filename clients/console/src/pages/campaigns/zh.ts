import type { en } from "./en.ts";

export const zh: typeof en = {
  description: "按步骤触达分群用户，并与对照组比较效果。",
  newCampaign: "新建营销活动", none: "还没有营销活动",
  noneText: "营销活动会让分群中的每个用户依次经过各个步骤，例如“发邮件、等两天、再发优惠券”。",
  needsSegment: "营销活动需要一个基于实体（例如客户）的分群。", openSegments: "前往分群",
  enrolled: "参与人数", inProgress: "进行中", sent: "已发送", converted: "已转化", deadLetters: "失败记录",
  rules: "活动规则", steps: "步骤", enrolments: "参与记录", samples: "消息示例", templates: "模板", activity: "执行记录",

  audience: "受众", segment: "分群", entry: "参与方式",
  entries: { ENTER: "进入分群的用户", EXIT: "离开分群的用户", ALL: "定时纳入所有成员" },
  entersSegment: (segment) => `用户进入“${segment}”`, leavesSegment: (segment) => `用户离开“${segment}”`,
  allMembers: (segment) => `“${segment}”的所有成员`,
  includeExisting: "同时纳入现有成员", reentry: "同一用户再次参与",
  reentries: { NEVER: "不允许", ALWAYS: "每次符合条件时", AFTER: "间隔一段时间后" }, reentryAfter: "最短间隔",
  exclude: "排除以下分群的成员", cancelOnExit: "用户不再符合条件时停止", stopWhen: "提前结束的条件",

  kinds: {
    send: "发送消息", wait: "等待", until: "等待条件满足", if: "条件分支", split: "A/B 分流", parallel: "并行执行",
    add: "加入分群", remove: "移出分群", run: "运行 SQL", exit: "结束",
  },
  addStep: "添加步骤", stepName: "步骤名称", moveUp: "上移", moveDown: "下移", removeStep: "删除步骤", noSteps: "无步骤",
  template: "模板", channel: "渠道", waitFor: "时长", atMost: "最长等待", condition: "条件", onlyIf: "执行条件",
  address: "发送至", addressHint: "列或表达式。默认使用实体的联系方式。", statements: "语句",
  yes: "满足", no: "不满足", branch: (number) => `分支 ${number}`, share: "占比（%）", addBranch: "添加分支",
  sharesWrong: (sum) => `各分支占比之和为 ${sum}%，应为 100%。`,
  sendVia: (template, channel) => `通过“${channel}”发送“${template}”`,
  waitDuration: (duration) => `等待 ${duration}`, waitUntil: (condition) => `等待，直到 ${condition}`,
  ifCondition: (condition) => `如果 ${condition}`,
  addTo: (segment) => `加入“${segment}”`, removeFrom: (segment) => `移出“${segment}”`,
  counts: { waiting: "等待中", sent: "已发送", done: "已完成", skipped: "已跳过", dead: "失败或未确认" },

  conditionKinds: { attribute: "用户属性", activity: "参与后的行为", sql: "SQL 条件" },
  attribute: "属性", comparison: "比较方式", value: "值", table: "在此表中产生新记录", keyColumn: "用户列", timeColumn: "时间列",
  rowFilter: "仅限满足条件的记录", sqlCondition: "条件（SQL）", hasActivity: (table) => `${table} 中有新记录`,
  operators: { "=": "等于", "IS DISTINCT FROM": "不等于", ">": "大于", ">=": "大于等于", "<": "小于", "<=": "小于等于", "IS NULL": "为空", "IS NOT NULL": "不为空" },

  goal: "目标", goalKind: "转化依据", within: "转化窗口", holdout: "对照组占比（%）",
  holdoutHint: "对照组不会收到任何消息，用于衡量活动带来的增量。",
  limits: "用户授权与频次限制", consent: "发送对象", consents: { opt_in: "已同意接收的用户", opt_out: "所有未退订的用户" },
  purpose: "授权用途", windowFrom: "发送时段开始", windowTo: "发送时段结束", cap: "每人最多接收条数", capHint: "所有营销活动合并计算。",
  rate: "总共最多发送条数", capPeriod: "每人的统计周期", ratePeriod: "总量的统计周期", startPaused: "创建后先暂停",
  sendWindow: "发送时段", perPeriod: (count, period) => `每${period.replace(/^1(?=\D)/, "")} ${count} 条`,

  preview: "预览", previewNote: "让分群的现有成员模拟经过所有步骤，不等待，也不发送。",
  outcome: "结果", people: "人数", step: "步骤", recipient: "收件人", noSamples: "没有人会收到消息。",
  outcomes: {
    enrolled: "参与", holdout: "对照组", reentry: "此前已参与", converted: "已转化", sent: "发送", done: "完成", dead: "失败",
    consent: "未同意接收", contact: "没有有效地址", cap: "超出每人上限", template: "模板出错", condition: "不满足条件",
    excluded: "已排除", exit_when: "满足结束条件", deleted: "已删除", error: "出错", segment: "不再符合条件",
  },

  results: "目标转化与对照组", arm: "分组", arms: { holdout: "对照组", treatment: "活动组" }, rateColumn: "转化率", lift: "提升",
  points: (points) => `${points} 个百分点`, noResults: "还没有用户参与。", noHoldout: "没有对照组，无法衡量活动的效果。",
  significant: (points, p) => `活动使转化率变化了 ${points} 个百分点，差异显著（p ${p}）。`,
  notSignificant: (p) => `与对照组的差异尚不显著（p ${p}）。`,
  pendingText: (count) => `即将纳入 ${count} 人。确认之前不会发送任何消息。`, confirm: "确认", enrolNow: "立即纳入",
  person: "用户", enrolledAt: "参与时间", nextStep: "下一步", findPerson: "按用户主键查找", newest: (count) => `仅列出最近的 ${count} 条。`,
  noDeadLetters: "没有失败记录", noDeadLettersText: "最终失败的消息和步骤会显示在这里。", attempts: "尝试次数",
  retry: "重试", retryAll: "重试所有失败项", retryQueued: "已加入重试队列", mayHaveArrived: "可能已送达",
  retryWarning: "这条消息可能已经送达，重试可能导致重复发送。",

  newChannel: "新建渠道", newTemplate: "新建模板", noTemplates: "还没有模板", noTemplatesText: "模板是消息的正文，可以包含用户姓名等字段。",
  subject: "主题", body: "正文", format: "格式", formats: { text: "纯文本", markdown: "Markdown", html: "HTML", json: "JSON" },
  locale: "语言", anyLocale: "不限", localeHint: "例如 zh-CN。各语言版本请使用相同的名称。", insertField: "插入字段", unsubscribeLink: "退订链接",
};
