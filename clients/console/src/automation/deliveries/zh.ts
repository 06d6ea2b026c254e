import type { en } from "./en.ts";

export const zh: typeof en = {
  subscribe: "订阅", title: "订阅列表", channel: "通知渠道", address: "接收地址", subscriber: "订阅人", when: "发送时间",
  subscriberHint: "消息只包含该角色有权查看的数据。", format: "文件", filtered: "订阅会保留当前的筛选条件。",
  sendNow: "立即发送", sent: "消息正在发送", unsubscribe: "退订", subscribed: "已订阅", onAlert: "告警通知时",
  noChannel: "当前角色没有可用的通知渠道。请联系管理员为邮件渠道设置 delivery_domains，并授予 USAGE 权限。", newChannel: "新建通知渠道",
};
