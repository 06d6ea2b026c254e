// The design system, for pages to import.

export * from "./Button.tsx";
export * from "./ChartView.tsx";
export * from "./DataTable.tsx";
export * from "./Dialog.tsx";
export * from "./feedback.tsx";
export * from "./fields.tsx";
export * from "./forms.tsx";
export * from "./Icon.tsx";
export * from "./layout.tsx";
export * from "./SqlCode.tsx";
export * from "./Tabs.tsx";
