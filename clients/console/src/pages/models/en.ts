export const en = {
  description: "Models that are trained on a query, and used for predictions in SQL.",
  newModel: "New model", none: "No models yet", noneText: "A model learns from the rows of a query, for example which customers are about to leave.",
  types: {
    boosted_tree_classifier: "Classifier (boosted trees)", logistic_reg: "Classifier (logistic regression)",
    boosted_tree_regressor: "Regression (boosted trees)", linear_reg: "Regression (linear)", kmeans: "Clusters (k-means)",
    matrix_factorization: "Recommender", onnx: "Imported (ONNX)",
  },
  version: "Version", trained: "Trained", trainingRows: "Training rows", size: "Size", label: "Predicted column", features: "Features",
  retraining: "Retraining", retrain: "Train again", retrainText: "The current version stays in use until the new one is ready.", retrained: "A new version is trained",
  quality: "Quality", metric: "Metric", model: "Model", baseline: "Constant guess", better: "Better", notBetter: "Not better",
  onTrainingRows: "Measured on the training rows, so new data may give worse results.", onHeldOutRows: "Measured on held-out rows",
  metrics: {
    accuracy: "Accuracy", log_loss: "Log loss", precision: "Precision", recall: "Recall", f1_score: "F1 score", roc_auc: "ROC AUC",
    mean_absolute_error: "Mean absolute error", root_mean_squared_error: "Root mean squared error", r2_score: "R²", inertia: "Inertia",
    mean_squared_distance: "Mean squared distance", recall_at_10: "Recall at 10", precision_at_10: "Precision at 10",
  },
  importance: "Feature importance", weights: "Standardised weights", centroids: "Clusters", feature: "Feature", value: "Value",
  cluster: (number: string, size: string) => `Cluster ${number} (${size})`,
  usage: "Use it in a query", trainingData: "Training data", queryHint: "Every column except the predicted one is a feature.",
  clusters: "Number of clusters", userColumn: "User column", itemColumn: "Item column",
};
