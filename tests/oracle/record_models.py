"""Records what scikit-learn and onnxruntime compute, for tests/scenarios/test_models.py.

pip install scikit-learn skl2onnx onnxruntime lightgbm onnxmltools pandas
python tests/oracle/record_models.py
"""

import base64
import json
import warnings
import zlib
from pathlib import Path

import lightgbm
import numpy as np
import onnx
import onnxmltools
import onnxruntime
import pandas as pd
from onnx import TensorProto, helper, numpy_helper
from onnxmltools.convert.common.data_types import FloatTensorType
from skl2onnx import to_onnx
from sklearn import cluster, ensemble, impute, linear_model, metrics, neural_network, preprocessing, svm, tree
from sklearn.compose import make_column_transformer
from sklearn.pipeline import make_pipeline

OUTPUT = Path(__file__).resolve().parents[1] / "scenarios" / "models_oracle.json"
CITIES = ["Oslo", "Rome", "北京"]
TRAINING_ROWS = 120
PROBE_ROWS = 20


def make_data():
    rng = np.random.default_rng(0)
    x = (rng.normal(size=(160, 3)) * [1, 10, 100] + [0, 50, 0]).round(2)
    city = rng.integers(0, 3, len(x))
    signal = x[:, 0] + (x[:, 1] - 50) / 10 - x[:, 2] / 200 + city - 1
    amount, noisy = (signal + rng.normal(size=len(x))).round(2), signal + rng.normal(size=len(x))
    return x, city, amount, (noisy > 0).astype(int), np.digitize(noisy, [-1, 1]) * 5 + 5


def record_training(x, city, amount, bought, tier):
    scaled = preprocessing.StandardScaler().fit(x[:TRAINING_ROWS]).transform(x)
    design = np.hstack([scaled, np.eye(3)[city]])
    train, test = slice(TRAINING_ROWS), slice(TRAINING_ROWS, None)
    results = {}
    for name, model in {"ols": linear_model.LinearRegression(), "ridge": linear_model.Ridge(alpha=25)}.items():
        predicted = model.fit(design[train], amount[train]).predict(design[test])
        results[name] = {
            "weights": [*model.coef_, model.intercept_],
            "mean_absolute_error": metrics.mean_absolute_error(amount[test], predicted),
            "root_mean_squared_error": metrics.root_mean_squared_error(amount[test], predicted),
            "r2_score": metrics.r2_score(amount[test], predicted),
        }
    for name, label, average in [("bought", bought, "binary"), ("tier", tier, "macro")]:
        model = linear_model.LogisticRegression(tol=1e-12, max_iter=10_000).fit(design[train], label[train])
        predicted, shares = model.predict(design[test]), model.predict_proba(design[test])
        precision, recall, f1, _ = metrics.precision_recall_fscore_support(label[test], predicted, average=average)
        results[name] = {
            "weights": np.column_stack([model.coef_, model.intercept_]).ravel().tolist(),
            "accuracy": metrics.accuracy_score(label[test], predicted),
            "precision": precision,
            "recall": recall,
            "f1_score": f1,
            "log_loss": metrics.log_loss(label[test], shares),
        }
        if average == "binary":
            results[name]["roc_auc"] = metrics.roc_auc_score(label[test], shares[:, 1])
    results["inertia"] = cluster.KMeans(3, n_init=10, random_state=0).fit(design[train]).inertia_
    return results


def export_estimators(x, amount, bought, tier):
    def scaled(model):
        return make_pipeline(preprocessing.StandardScaler(), model)

    names = np.array(["low", "中", "high"])[tier // 5 - 1]
    small = {"n_estimators": 4, "max_depth": 3, "random_state": 0}
    network = {"hidden_layer_sizes": 4, "solver": "lbfgs", "random_state": 0}
    estimators = {
        "linear": (linear_model.LinearRegression(), amount),
        "two_targets": (linear_model.Ridge(), np.column_stack([amount, tier])),
        "logistic": (scaled(linear_model.LogisticRegression()), bought),
        "logistic_names": (scaled(linear_model.LogisticRegression()), names),
        "normalized": (make_pipeline(preprocessing.Normalizer(), linear_model.Ridge()), amount),
        "imputed": (make_pipeline(impute.SimpleImputer(), linear_model.Ridge()), amount),
        "tree": (tree.DecisionTreeClassifier(max_depth=3, random_state=0), tier),
        "forest": (ensemble.RandomForestClassifier(**small), bought),
        "forest_names": (ensemble.RandomForestClassifier(**small), names),
        "forest_regressor": (ensemble.RandomForestRegressor(**small), amount),
        "boosted": (ensemble.GradientBoostingClassifier(**small), bought),
        "boosted_tiers": (ensemble.GradientBoostingClassifier(**small), tier),
        "boosted_regressor": (ensemble.GradientBoostingRegressor(**small), amount),
        "mlp": (scaled(neural_network.MLPClassifier(**network)), bought),
        "mlp_tiers": (scaled(neural_network.MLPClassifier(**network)), tier),
        "mlp_regressor": (scaled(neural_network.MLPRegressor(**network)), amount),
        "kmeans": (scaled(cluster.KMeans(3, n_init=1, random_state=0)), None),
    }
    return {name: to_onnx(model.fit(x, y), x[:1]) for name, (model, y) in estimators.items()}


def record_pipelines(x, city, amount):
    """Models of categories and missing values, with what their own library predicts. None where it refuses the row."""
    rows = np.arange(len(x))
    frame = pd.DataFrame({"a": x[:, 0], "b": x[:, 1], "city": np.array(CITIES)[city], "shop": rows % 9})
    frame = frame.astype({"city": object}).assign(side=pd.Series(np.where(rows % 2, "left", "right"), dtype=object))
    amount = amount + 4 * np.isin(frame.shop, [1, 4, 6]) + rows % 2
    frame.loc[rows % 5 == 0, "a"] = np.nan
    probes = frame[:PROBE_ROWS].astype({"shop": float})
    for row, column, value in [(1, "b", np.nan), (2, "city", "Lima"), (3, "shop", 77), (4, "shop", np.nan)]:
        probes.loc[row, column] = value
    probes.loc[6, "city"] = np.nan

    one_hot, ordinal = preprocessing.OneHotEncoder, preprocessing.OrdinalEncoder
    fill_text = impute.SimpleImputer(strategy="constant", fill_value="Oslo", missing_values="")
    pipelines = {
        "one_hot": [
            (make_pipeline(impute.SimpleImputer(), preprocessing.StandardScaler()), ["a", "b"]),
            (one_hot(handle_unknown="ignore"), ["city", "side"]),
            (one_hot(drop="first"), ["shop"]),
        ],
        "strict": [(impute.SimpleImputer(), ["a"]), ("passthrough", ["b"]), (one_hot(), ["city"])],
        "ordinal": [
            (make_pipeline(fill_text, ordinal(handle_unknown="use_encoded_value", unknown_value=-1)), ["city", "side"]),
            (ordinal(), ["shop"]),
        ],
    }

    def predict(model, row):
        try:
            return float(model.predict(row)[0])
        except (TypeError, ValueError):
            return None

    record = {}
    for name, steps in pipelines.items():
        model = make_pipeline(make_column_transformer(*steps), linear_model.Ridge()).fit(frame, amount)
        # The exporter takes only a text as the mark of a missing text.
        given = probes.fillna({"city": ""}) if name == "ordinal" else probes
        used = [column for column in frame if any(column in columns for _, columns in steps)]
        file = to_onnx(model, frame[used][:1].astype({column: np.float32 for column in "ab" if column in used}))
        record[name] = {
            "file": pack(file),
            "predictions": [predict(model, given[n : n + 1]) for n in range(len(given))],
        }

    numbers, given = (table[["a", "b", "shop"]].to_numpy(np.float32) for table in (frame, probes))
    light = lightgbm.LGBMRegressor(n_estimators=4, min_data_per_group=5, min_child_samples=5, cat_smooth=1, verbose=-1)
    light.fit(numbers, amount, categorical_feature=[2])
    histogram = ensemble.HistGradientBoostingRegressor(max_iter=4).fit(numbers, amount)
    for name, model, file in [
        ("lightgbm", light, onnxmltools.convert_lightgbm(light, initial_types=[("x", FloatTensorType([None, 3]))])),
        ("histogram", histogram, to_onnx(histogram, numbers[:1])),
    ]:
        record[name] = {"file": pack(file), "features": "a, b, shop", "predictions": model.predict(given).tolist()}
    return {"rows": json.loads(probes.to_json(orient="values")), "models": record}


def build_graph(nodes, constants=(), rows=None):
    source = helper.make_tensor_value_info("x", TensorProto.FLOAT, [rows, 3])
    result = helper.make_tensor_value_info("y", TensorProto.FLOAT, None)
    graph = helper.make_graph(nodes, "graph", [source], [result], constants)
    return helper.make_model(graph, opset_imports=[helper.make_opsetid("", 17)], ir_version=8)


def build_refused(x, amount):
    external = numpy_helper.from_array(np.ones(3, np.float32), "w")
    onnx.external_data_helper.set_external_data(external, "weights.bin")
    external.ClearField("raw_data")
    ones = np.ones(10_000, np.float32)
    square = [numpy_helper.from_array(ones[:, None], "a"), numpy_helper.from_array(ones[None, :], "b")]
    return {
        "unknown_operator": to_onnx(svm.SVR().fit(x[:5], amount[:5]), x[:1]),
        "external_data": build_graph([helper.make_node("Add", ["x", "w"], ["y"])], [external]),
        "huge_tensor": build_graph([helper.make_node("Add", ["a", "b"], ["y"])], square),
        "sum_of_rows": build_graph([helper.make_node("ReduceSum", ["x"], ["y"])]),
    }


def pack(model):
    return base64.b64encode(zlib.compress(model.SerializeToString(), 9)).decode()


def run_model(model, x):
    session = onnxruntime.InferenceSession(model.SerializeToString())
    name = session.get_inputs()[0].name
    rows = [[output[0] for output in session.run(None, {name: row[None]})] for row in x]
    return [[value if isinstance(value, dict) else np.squeeze(value).tolist() for value in row] for row in rows]


def main():
    warnings.simplefilter("ignore")
    x, city, amount, bought, tier = make_data()
    single = x.astype(np.float32)
    models = export_estimators(single, amount, bought, tier)
    weights = numpy_helper.from_array(np.array([[0.5, 0.01, -0.002]], np.float32), "w")
    layers = [helper.make_node("Gemm", ["x", "w"], ["z"], transB=1), helper.make_node("Tanh", ["z"], ["y"])]
    models["single_row"] = build_graph(layers, [weights], rows=1)
    columns = zip(x.tolist(), city, amount.tolist(), bought.tolist(), tier.tolist(), strict=True)
    record = {
        "rows": [[*row, CITIES[place], *labels] for row, place, *labels in columns],
        "training_rows": TRAINING_ROWS,
        "training": record_training(x, city, amount, bought, tier),
        "refused": {name: pack(model) for name, model in build_refused(single, amount).items()},
        "pipelines": record_pipelines(x, city, amount),
        "imputed_row": run_model(models["imputed"], np.array([[1, np.nan, 3]], np.float32))[0][0],
    }
    for name, model in models.items():
        record[f"onnx {name}"] = {"file": pack(model), "outputs": run_model(model, single[:PROBE_ROWS])}
    lines = (f"{json.dumps(key)}: {json.dumps(value, ensure_ascii=False)}" for key, value in record.items())
    OUTPUT.write_text("{\n" + ",\n".join(lines) + "\n}\n")


if __name__ == "__main__":
    main()
