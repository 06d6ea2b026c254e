import type { en } from "./en.ts";

export const zh: typeof en = {
  statuses: {
    ok: "正常", pending: "待触发", firing: "告警中", recovering: "恢复中", resolved: "已恢复", nodata: "无数据",
    error: "出错", unknown: "未知", paused: "已暂停", active: "已启用", failing: "故障", untrained: "未训练",
    queued: "排队中", running: "运行中", succeeded: "成功", failed: "失败", timed_out: "超时", cancelled: "已取消",
    lost: "已中断", skipped: "已跳过", missed: "已错过", retrying: "重试中", delivered: "已送达", suppressed: "已抑制",
    superseded: "已被取代", pending_confirmation: "待确认", completed: "已完成", converted: "已转化",
    exited: "已退出", sending: "发送中", sent: "已发送", done: "已完成", dead: "失败", idle: "空闲", copying: "复制中",
    info: "提示", warning: "警告", critical: "严重", p0: "P0",
  },
  units: { second: "秒", minute: "分钟", hour: "小时", day: "天", week: "周", month: "个月" },
  unitOf: (label) => `“${label}”的单位`,

  trigger: "运行时机",
  triggerKinds: {
    every: "按固定间隔", daily: "每天", weekly: "每周", monthly: "每月", cron: "按 cron 表达式",
    after: "在另一个任务之后", change: "数据变化时", manual: "仅手动运行", custom: "用 SQL 编写",
  },
  interval: "间隔", timeOfDay: "时刻", weekday: "星期", dayOfMonth: "日期", cron: "cron 表达式",
  cronHint: "分、时、日、月、星期", parent: "上游任务（成功后运行）", triggerSql: "触发条件（SQL）",
  every: (duration) => `每${duration.replace(/^1(?=\D)/, "")}`,
  daily: (time) => `每天 ${time}`,
  weekly: (day, time) => `每${day.replace("星期", "周")} ${time}`,
  monthly: (day, time) => `每月 ${day} 日 ${time}`,
  after: (name) => `${name} 之后`,

  runs: "运行记录", noRuns: "尚未运行", scheduledFor: "计划时间", cause: "触发方式", duration: "耗时", rows: "行数",
  message: "消息", attempt: (number) => `第 ${number} 次尝试`, onlyProblems: "只看未成功的运行",
  causes: { schedule: "按计划", catch_up: "补跑", after: "上游触发", change: "数据变化", manual: "手动" },
  nextRun: "下次运行", lastRun: "上次运行", nextRuns: "接下来的运行", noNextRuns: "没有定时的运行计划。", lastError: "最近的错误",

  runNow: "立即运行", pause: "暂停", resume: "恢复", started: "已加入运行队列", saved: "已保存",
  created: (name) => `已创建 ${name}`,
  confirm: (action, name) => `${action}：${name}`,
  editTitle: (name) => `编辑 ${name}`,
  unchanged: "-- 没有任何更改",
  notSavedYet: "尚未保存：服务器发出了警告。", saveAnyway: "仍然保存",
  channels: "通知渠道", notifiesNobody: "未选择通知渠道，不会通知任何人。", createChannel: "创建通知渠道",
  parameters: "参数",
  parametersHint: "仪表板的筛选条件只作用于在查询中使用了该参数的图表，例如 WHERE p_region IS NULL OR region = p_region。",
  dryRun: "试运行", dryRunNote: "不会保存或发送任何内容。", query: "查询", optional: "可选", none: "无", add: "添加…",
  removeItem: (name) => `移除 ${name}`, notify: "通知", advanced: "更多选项",

  backtest: "回测", evaluations: "回测范围", lastCount: (count) => `最近 ${count} 次评估`, moveThreshold: "调整阈值",
  wouldFire: (count, since) => `自 ${since} 起，本应触发 ${count} 次。`,
  firings: "本应触发的时间", firedAt: "触发", resolvedAt: "恢复", instance: "对象", stillFiring: "仍在触发",
  noPastRows: "查询在这些时间没有数据。", irregular: "回测需要定时的触发方式，例如固定间隔。",
  silentKeys: (keys) => `已经没有数据：${keys}。新建的告警在见到它们的数据之前不会为其触发。`,
  someSeries: (count) => `图表只显示 ${count} 个分组，优先显示触发的分组。`,

  newChannel: "新建通知渠道",
  channelTypes: {
    email: "邮件", webhook: "Webhook", slack: "Slack", teams: "Microsoft Teams", wecom: "企业微信", dingtalk: "钉钉",
    feishu: "飞书", pagerduty: "PagerDuty", sms: "短信", whatsapp: "WhatsApp", wechat: "微信公众号", push: "推送通知",
    log: "服务器日志",
  },
  channelOptions: {
    host: "邮件服务器", port: "端口", tls: "加密方式", username: "用户名", password: "密码", sender: "发件人",
    recipients: "收件人", url: "URL", authorization: "Authorization 请求头", sign_secret: "签名密钥",
    routing_key: "路由密钥", locale: "消息语言", rate_limit: "速率限制", reply_to: "回复地址",
    delivery_domains: "订阅人的邮箱域名", dkim_selector: "DKIM 选择器", dkim_domain: "DKIM 域名", dkim_key: "DKIM 私钥（PEM）",
  },
  recipientsHint: "用英文逗号分隔。仅用于营销活动时可不填。", secretHint: "加密保存，之后不再显示。",
  keepSecret: "留空则保留已保存的值。", byDefault: "默认",
};
