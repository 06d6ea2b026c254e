import type { en } from "./en.ts";

export const zh: typeof en = {
  description: "用查询结果训练模型，并在 SQL 中进行预测。",
  newModel: "新建模型", none: "还没有模型", noneText: "模型从查询结果中学习，例如预测哪些客户即将流失。",
  types: {
    boosted_tree_classifier: "分类（梯度提升树）", logistic_reg: "分类（逻辑回归）",
    boosted_tree_regressor: "回归（梯度提升树）", linear_reg: "回归（线性）", kmeans: "聚类（k-means）",
    matrix_factorization: "推荐", onnx: "导入（ONNX）",
  },
  version: "版本", trained: "训练时间", trainingRows: "训练行数", size: "大小", label: "预测列", features: "特征",
  retraining: "重新训练时机", retrain: "重新训练", retrainText: "新版本就绪之前，将继续使用当前版本。", retrained: "新版本已训练完成",
  quality: "模型效果", metric: "指标", model: "模型", baseline: "常数基线", better: "优于基线", notBetter: "未优于基线",
  onTrainingRows: "基于训练数据评估，在新数据上的效果可能更差。", onHeldOutRows: "基于留出数据评估",
  metrics: {
    accuracy: "准确率", log_loss: "对数损失", precision: "精确率", recall: "召回率", f1_score: "F1 分数", roc_auc: "ROC AUC",
    mean_absolute_error: "平均绝对误差", root_mean_squared_error: "均方根误差", r2_score: "R²", inertia: "簇内平方和",
    mean_squared_distance: "均方距离", recall_at_10: "前 10 召回率", precision_at_10: "前 10 精确率",
  },
  importance: "特征重要性", weights: "标准化权重", centroids: "聚类中心", feature: "特征", value: "数值",
  cluster: (number, size) => `簇 ${number}（${size}）`,
  usage: "在查询中使用", trainingData: "训练数据", queryHint: "除预测列以外的每一列都是特征。",
  clusters: "簇的数量", userColumn: "用户列", itemColumn: "物品列",
};
