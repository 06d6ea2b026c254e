import type { en } from "./en.ts";

export const zh: typeof en = {
  roles: "角色", tenants: "租户", quotas: "配额", settings: "设置", queries: "查询", nodes: "节点", audit: "审计日志",

  newRole: "新建角色", user: "用户", group: "用户组", superuser: "超级用户", createsRoles: "可创建角色", memberOf: "所属角色",
  members: "成员", canLogIn: "允许登录", validUntil: "密码有效期至", expired: "已过期", connectionLimit: "连接数上限",
  unlimited: "不限", keepPassword: "留空则不修改密码。", privileges: "权限", object: "对象",
  noPrivileges: "没有直接授予此角色的权限。", noMemberships: "不属于任何角色。",
  addToRole: "加入角色", grantPrivilege: "授予权限", revokeItem: (item) => `撤销 ${item}`,
  granted: "已授权", revoked: "已撤销", allTables: "模式中的所有表",
  invite: "邀请", resetPassword: "重置密码", createLink: "创建链接", link: "链接",
  resetText: "使用链接之前，当前密码仍然有效。",
  linkText: (role) => `请只将此链接发送给 ${role}。任何人打开它都可以设置密码。链接 3 天内有效，只能使用一次。`,
  predefined: {
    pg_read_all_data: "读取所有表", pg_write_all_data: "写入所有表", pg_monitor: "监控服务器",
    pg_signal_backend: "取消查询", sl_view_charts: "查看所有仪表板", sl_manage_tenant: "管理租户",
    sl_read_audit: "查看审计日志", sl_read_confidential: "读取机密列", sl_read_secret: "读取绝密列",
  },

  newTenant: "新建租户", defaultRoles: "创建 viewer、analyst 和 tenant_admin 角色", current: "当前", open: "打开",
  created: "创建时间", endSessions: "结束它的所有会话", dropTenantWarning: "它的所有表、角色和其他对象都会被删除。",

  newQuota: "新建配额", noQuotas: "没有配额", noQuotasText: "配额用于限制租户或角色的用量，对超级用户无效。",
  appliesTo: "适用于", limit: "限制项", limits: "限制项", maximum: "上限", period: "周期", used: "已用", addLimit: "添加限制项",
  budget: "额度归属", budgets: { "": "默认", tenant: "整个租户共用", role: "每个角色一份", user: "每个用户一份" },
  allTenants: "所有租户", perPeriod: (amount, period) => `每${period.replace(/^1(?=\D)/, "")} ${amount}`,
  metrics: {
    requests: "请求数", queries: "查询数", execution_time: "执行时间", read_bytes: "读取量", written_bytes: "写入量",
    result_bytes: "返回量", notifications: "通知数", storage: "存储空间", concurrent_queries: "并发查询数",
    request_bytes: "单个请求的大小",
  },

  value: "值", source: "来源", onlyChanged: "只看已修改的设置", needsRestart: "需要重启", resetValue: "改为清除已存储的值",
  sources: {
    default: "默认", "alter system": "已存储", "configuration file": "配置文件", "environment variable": "环境变量",
    "command line": "命令行", database: "租户", user: "角色", client: "客户端", session: "会话", override: "固定",
  },
  afterRestart: "新值将在节点重启后生效。", defaultValue: (value) => `默认值：${value}`,
  versions: "版本记录", changes: "更改", noVersions: "尚未存储过任何设置。", restore: "恢复", notStored: "未存储",
  restoreText: "所有已存储的设置都将恢复为此版本的值，并生成一个新版本。",

  runningQueries: "正在运行的查询", session: "会话", runningFor: "已运行", showIdle: "显示空闲会话", noQueries: "没有其他正在运行的查询",
  cancelQuery: "取消查询", endSession: "结束会话", endSessionText: "未提交的事务将被回滚。", waiting: "等待锁",
  states: { active: "运行中", idle: "空闲", "idle in transaction": "事务中空闲", "idle in transaction (aborted)": "事务已失败" },
  slowQueries: "慢查询", noSlowQueries: "没有耗时超过 log_min_duration_statement 的语句。",

  node: (id) => `节点 ${id}`, thisNode: "本节点", unreachable: "无法连接", version: "版本", groupsLed: "主导的复制组",
  lag: "落后的日志条数", missingParts: "缺失的数据文件", clockOffset: "时钟偏差", lastContact: "上次通信", address: "地址",
  nodeStates: { active: "正常", draining: "排空中", drained: "已排空", joining: "加入中", removing: "移除中" },
  drain: "排空", drainText: "该节点将交出它主导的复制组，相关会话会被结束。",
  removeText: "该节点将永久离开集群。", rebalance: "重新均衡", rebalanceText: "被迁移的复制组上的会话会被结束。",
  singleNode: "此服务器以单机方式运行。",

  event: "事件", result: "结果", older: "更早", newest: "最新", verify: "校验",
  intact: (count) => `截至第 ${count} 条事件，日志完整无误。`, damaged: "日志已损坏",
  results: { success: "成功", denied: "被拒绝", failure: "失败" },
  events: {
    login: "登录", refresh: "会话续期", logout: "退出登录", register: "注册", ddl: "定义变更", role: "角色变更", grant: "权限变更",
    credential: "凭据", backup: "备份", reload: "重新加载", export: "导出", refusal: "拒绝访问", confidential_read: "读取机密数据",
    read: "读取", write: "写入", overflow: "事件丢失",
  },
};
