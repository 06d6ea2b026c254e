import type { en } from "./en.ts";

export const zh: typeof en = {
  operator: "运算符", value: "值", from: "起", to: "止", rangeTo: "至", amount: "数量", unit: "单位",
  operators: {
    "=": "等于", "!=": "不等于", in: "是", not_in: "不是", contains: "包含", not_contains: "不包含", starts_with: "开头是", ends_with: "结尾是",
    between: "介于", has_any: "包含任一", has_all: "包含全部", has_none: "均不包含", is_set: "有值", is_not_set: "没有值",
  },
  numberOperators: { ">=": "大于等于", ">": "大于", "<=": "小于等于", "<": "小于", in: "是其中之一", not_in: "不是其中之一" },
  timeOperators: {
    within: "在最近", within_next: "在未来", older_than: "距今超过", "=": "当天是", "!=": "当天不是",
    "<": "早于", "<=": "不晚于", ">": "晚于", ">=": "不早于",
  },
  units: { minute: () => "分钟", hour: () => "小时", day: () => "天", week: () => "周", month: () => "个月", year: () => "年" },
  chooseOrType: "选择或输入…", typeValues: "输入后按回车", suggestions: "常见值", nullValue: "（空）", emptyText: "（空文本）",
  removeValue: (value) => `移除 ${value}`,
};
