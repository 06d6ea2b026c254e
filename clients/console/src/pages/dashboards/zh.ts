import type { en } from "./en.ts";

export const zh: typeof en = {
  description: "并排展示图表，支持筛选、下钻和实时更新。",
  charts: "图表", newDashboard: "新建仪表板", newChart: "新建图表", live: "实时", parameters: "参数", usedBy: "所在仪表板",
  countCharts: (count) => `${count} 个图表`,
  noDashboards: "还没有仪表板", noDashboardsText: "仪表板把已保存的图表按行排列。在表的页面上可以一键生成。",
  noCharts: "还没有图表", noChartsText: "在 SQL 编辑器中运行查询，再保存为图表。",

  share: "分享", fullScreen: "全屏", downloadAs: (format) => `下载 ${format}`, resetFilters: "重置筛选",
  shareTitle: "分享此仪表板", validFor: "有效期",
  shareText: "获得链接的人无需登录，即可看到与你相同的内容。链接过期、被撤销或你修改密码后即失效。",
  durations: { "1 hour": "1 小时", "1 day": "1 天", "7 days": "7 天", "30 days": "30 天", "365 days": "1 年" },
  freeFilters: "允许查看者修改的筛选条件", freeFiltersHint: "其余条件固定为当前值。",
  createLink: "生成链接", link: "链接", embedCode: "嵌入代码", copyLink: "复制链接", grantInstead: "改为授权给角色",
  activeLinks: "有效的链接", noLinks: "暂无记录。", created: "创建", expires: "到期时间", revoked: "链接已失效",
  fixedTo: (filters) => `已固定：${filters.join("、")}`,
  revokePasted: "按地址撤销", revokePastedHint: "粘贴完整的链接，未列出的链接也可以撤销。", revokeThis: "撤销此地址",

  editTitle: (name) => `编辑 ${name}`, title: "标题", updates: "更新方式",
  refreshes: {
    "on change": "数据变化时实时更新", "10 seconds": "每 10 秒", "1 minute": "每分钟", "5 minutes": "每 5 分钟", "1 hour": "每小时",
  },
  saved: "仪表板已保存", preview: "预览",
  emptyPreview: "添加图表后在此预览", row: (number) => `第 ${number} 行`,
  addChart: "添加图表", addToRow: "在此行添加图表", pickChart: "选择图表", moveRowUp: "上移此行", moveRowDown: "下移此行",
  layoutHint: "拖动名称可移动卡片，拖动边缘可调整大小，也可以使用方向键。",
  move: (tile) => `移动 ${tile}`, widthOf: (tile) => `${tile} 的宽度`, heightOf: (row) => `第 ${row} 行的高度`,
  placed: (row, position) => `第 ${row} 行，第 ${position} 个`,
  addText: "添加文字", text: "文字", textHint: "Markdown：## 标题、**粗体**、*斜体*、- 列表、[链接](https://example.com)",

  addTab: "添加标签页", newTabName: "新标签页的名称", firstTabName: "现有卡片所在标签页的名称", firstTab: "主要内容",
  editTab: "编辑标签页", renameTab: "重命名标签页", moveTabLeft: "左移", moveTabRight: "右移",
  tabExists: "标签页的名称不能重复。", tabTooLong: (length) => `名称最多 ${length} 个字符。`,
  removeTab: "移除标签页", removeTabText: (tab, other) => `“${tab}”中的卡片可以移到“${other}”。`,
  keepTiles: "移动卡片", removeTiles: "连同卡片一起移除",
  moveToTab: "移到其他标签页", movedToTab: (tab) => `已移到“${tab}”`,
  cannotSaveEmpty: (tab) => `标签页“${tab}”是空的。请为它添加卡片或将其移除，才能保存仪表板。`,

  filters: "筛选条件", addFilter: "添加筛选条件", filter: "筛选条件", pickColumn: "选择要筛选的列",
  noColumns: "没有其他可筛选的列", otherParameter: "其他参数…", filterAdded: (label) => `已添加筛选条件“${label}”`,
  kinds: { text: "值列表", number: "数值范围", time: "日期范围" },
  columnOf: (relation) => `${relation} 的列`, notFiltered: "不筛选", unknown: "（空）", betweenDates: "指定日期",
  unboundFilter: (filter) => `“${filter}”不作用于任何图表。请为它选择其他列，或将其移除。`,
  parameter: "参数", label: "显示名称", defaultValue: "默认值", defaultHint: "SQL 表达式，NULL 表示全部。",
  options: "可选项", optionsHint: "返回可选值的查询，第二列可作为显示名称。",
  skipsCharts: (filter, charts) => `“${filter}”不作用于 ${charts.join("、")}。`,
  unreadFilter: (filter, name) => `没有图表使用“${filter}”。请编辑图表以使用参数 ${name}，或移除此筛选条件。`,
  cannotSaveUnread: "没有图表使用的筛选条件看似生效，实则无效，因此无法保存此仪表板。",

  onClick: "点击行为", source: "取值来源", target: "目标", clause: "子句",
  sourceHint: "x、y、color、facet 或图表中的列名。",
  clickActions: {
    none: "无", SET: "筛选仪表板", "REPLACE WITH": "就地下钻", "OPEN CHART": "打开图表",
    "OPEN DASHBOARD": "打开仪表板", custom: "手写子句",
  },
  noParameter: "无", needsFilter: "请先添加筛选条件。",

  theme: "主题", themeText: "此租户的所有图表会优先使用这些颜色，其仪表板会显示此标志。", themeSaved: "主题已保存",
  colours: "配色", colour: (number) => `颜色 ${number}`,
  addColour: "添加颜色", removeColour: "移除最后一种颜色", logo: "标志", chooseLogo: "选择标志", removeLogo: "移除标志",
  notAPicture: "浏览器无法将此文件读取为图片。", resetTheme: "重置",
};
