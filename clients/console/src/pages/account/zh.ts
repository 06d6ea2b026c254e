import type { en } from "./en.ts";

export const zh: typeof en = {
  external: (subject, role) => `你通过身份提供方以 ${subject} 登录，角色为 ${role}。密码请在身份提供方修改。`,
  changePassword: "修改密码", newPassword: "新密码", repeatPassword: "再次输入密码", mismatch: "两次输入的密码不一致。",
  passwordText: "修改密码后，你的所有会话和分享的链接都会失效，API 密钥不受影响。",
  passwordChanged: "密码已修改", logInAgain: "之后需要重新登录。",

  factor: "双重验证", setUp: "设置", turnOn: "启用", noFactor: "用验证器应用的动态验证码保护你的登录。",
  hasFactor: (count) => `登录时需要动态验证码。剩余恢复码：${count} 个。`, askAdmin: "只有管理员可以移除。",
  enterSecret: "在验证器应用中输入此密钥，或在装有该应用的设备上打开链接。", secret: "密钥", openApp: "在应用中打开",
  factorWarning: "启用后仅凭密码将无法登录，其他程序请改用 API 密钥。", recoveryCodes: "恢复码",
  recoveryText: "每个恢复码可代替应用登录一次。关闭此对话框后，请用应用的下一个验证码登录。",
  shownOnce: "请立即复制并妥善保存，之后不会再显示。",

  sessions: "会话", device: "设备", loggedIn: "登录时间", current: "当前会话", end: "结束", endOthers: "结束其他会话", otherSessions: "其他所有会话",
  keys: "API 密钥", newKey: "新建 API 密钥", key: "API 密钥", scope: "权限范围", expires: "到期时间", never: "永不", inactive: "已失效",
  expiryHint: "留空表示永不过期。",
  scopes: { endpoints: "图表和接口", read: "只读", write: "读写", ingest: "仅添加数据", all: "你的全部权限" },
  links: "分享的链接", created: "创建时间", deliveries: "订阅", address: "接收地址", when: "发送时间", onAlert: "告警通知时", unsubscribe: "退订",
};
