import type { en } from "./en.ts";

export const zh: typeof en = {
  description: "选择指标集或数据表，无需 SQL 即可分析。", noSources: "还没有可探索的数据", upload: "上传文件",
  measures: "指标", measure: (n) => `指标 ${n}`, addMeasure: "添加指标", rowCount: "行数",
  functions: {
    sum: (field) => `${field} 总和`, avg: (field) => `${field} 平均值`, min: (field) => `${field} 最小值`,
    max: (field) => `${field} 最大值`, distinct: (field) => `${field} 去重计数`,
  },
  groups: "分组", group: (n) => `分组 ${n}`, addGroup: "添加分组",
  top: "保留的值", allValues: (field) => `${field} 的全部值`, topOf: (count, field) => `${field} 前 ${count} 名`,
  time: "时间", timeOf: (field) => `时间：${field}`, timeField: "时间字段", range: "时间范围", allTime: "全部时间",
  ranges: {
    today: "今天", yesterday: "昨天", days7: "最近 7 天", days30: "最近 30 天", days90: "最近 90 天", month: "本月",
    lastMonth: "上月", months12: "最近 12 个月", year: "今年", lastYear: "去年", custom: "指定日期",
  },
  grain: "时间粒度", noGrain: "合计", byGrain: (grain) => `按${grain}`,
  grains: { hour: "小时", day: "日", week: "周", month: "月", quarter: "季度", year: "年" },
  compare: "与上期对比", previousOf: (measure) => `上期：${measure}`,
  filters: "筛选", addFilter: "添加筛选", removeFilter: "移除此筛选",
  noRows: "此表没有数据", emptiedBy: (filter) => `经过筛选“${filter}”后没有数据`,
  rowsBefore: (count) => `在此之前有 ${count} 行`,

  answer: "结果", unknown: "未知", mark: "图表类型", title: "标题", format: "数字格式", goalLine: "目标线", goal: "目标",
  marks: { line: "折线图", bar: "柱状图", area: "面积图", donut: "环形图", heatmap: "热力图", kpi: "指标卡", table: "表格" },
  formats: {
    "": "自动", number: "1,234", percent: "百分比", cny: "¥ 人民币", usd: "$ 美元", eur: "€ 欧元", gbp: "£ 英镑", bytes: "字节",
    duration: "秒",
  },
  describe: (measures, keys, top) => measures.join("、") + (keys.length > 0 ? `（按${keys.join("、").replace(/^\w/, " $&")}${top ? `，前 ${top} 名` : ""}）` : ""),
  notes: (count) => `图表说明（${count}）`,
  onlyFirst: (measure) => `图表只显示“${measure}”，其余各列见表格。`,
  showRows: "查看明细", rowsBehind: "明细", allRows: "全部明细", breakDown: "下钻到",
  rows: (count) => `共 ${count} 行`, currentRows: (count) => `本期共 ${count} 行`,

  copyLink: "复制链接", saveTitle: "保存为图表", saved: (name) => `已保存 ${name}`, savedAs: "已保存的图表：",
  replaces: "这将替换该图表。使用其他名称可另存一份。",
  replacesEdited: "该图表的 SQL 已被修改。以此名称保存会丢弃这些修改。",
  addToDashboard: "添加到仪表板", newDashboard: "新建仪表板", openChart: "打开图表",
  edited: "此图表的 SQL 是在本页之外编写或修改的，因此无法在这里继续探索。",
  damaged: "此链接不完整或已损坏", startAgain: "重新开始",
  missing: (name) => `用到的“${name}”不存在，或你的角色无权读取`,
};
