import type { en } from "./en.ts";

export const zh: typeof en = {
  newAttribute: "新建属性", editColumn: (name) => `编辑列 ${name}`, displayName: "显示名称",
  types: { text: "文本", bigint: "整数", numeric: "小数", boolean: "是或否", date: "日期", timestamptz: "日期和时间", jsonb: "JSON" },
  personal: "个人信息", class: "密级", filterable: "分群可按它筛选",
  kinds: {
    "": "否", email: "邮箱", phone: "手机号", name: "姓名", address: "地址", ip: "IP 地址", card: "银行卡号",
    iban: "IBAN", resident_id: "身份证号", other: "其他",
  },
  classes: { public: "公开", internal: "内部", confidential: "机密", secret: "绝密" },
  visible: "有权读取该列的角色都能看到原值。",
  masked: (role) => `没有 ${role} 的角色只能看到脱敏后的值。`,
  refused: (role) => `没有 ${role} 的角色无法读取该列，其 SELECT * 也会失败。`,
};
