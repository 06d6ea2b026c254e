import type { en } from "./en.ts";

export const zh: typeof en = {
  description: "以所有者的权限自动运行的语句。",
  newSchedule: "新建定时任务", none: "还没有定时任务", noneText: "定时任务会在固定时间或另一个任务之后运行语句。",
  recentRuns: "最近的运行", recentSummary: (failed, all) => `最近 ${all} 次运行中有 ${failed} 次失败`,
  successRate: "成功率", totalRuns: "运行次数", failures: (count) => `失败 ${count} 次`, averageDuration: "平均耗时",
  slowDuration: (duration) => `95% 在 ${duration}以内`, pausedBecause: "已自动暂停",
  command: "语句", commandHint: "所有语句在同一个事务中运行。请用 scheduled_at() 代替 now()，这样延迟的运行也会写入相同的数据。",
  chain: "任务依赖", stage: (number) => `第 ${number} 级`, onlyIf: "运行条件",
  whatToRun: "运行什么", whenToRun: "何时运行", onFailure: "失败时",
  retries: "重试次数", timeout: "超时时间", pauseAfter: "连续失败几次后暂停", overlap: "上次运行尚未结束时",
  overlaps: { skip: "跳过本次", queue: "排队等待", allow: "同时运行", cancel: "取消上次运行" },
  catchUp: "停机期间错过的运行", catchUps: { latest: "只补最近一次", none: "不补跑", all: "全部补跑" },
  showTimes: "预览运行时间",
};
