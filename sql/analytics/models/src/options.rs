//! The types of models, and the options of each.

use sightline_context::object::Object;
use sightline_context::object::options::{invalid, unknown};
use sightline_syntax::parser::object::OptionValue;
use sightline_types::error::Result;

use self::Domain::{Integer, Name, Number};
use crate::values::invalid_parameter;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ModelType {
    LinearRegression,
    LogisticRegression,
    TreeRegressor,
    TreeClassifier,
    KMeans,
    MatrixFactorization,
    Onnx,
}

/// The values that an option takes. Bounds are inclusive.
#[derive(Clone, Copy)]
enum Domain {
    Name,
    Integer(u32, u32),
    Number(f64, f64),
    OneOf(&'static [&'static str]),
}

/// A name, a domain and a default, which is empty if there is none.
type OptionSpec = (&'static str, Domain, &'static str);

const POLICIES: OptionSpec = ("policies", Domain::OneOf(&["caller", "owner"]), "caller");
const VERSION: OptionSpec = ("version", Integer(1, u32::MAX), "");
const KEEP_VERSIONS: OptionSpec = ("keep_versions", Integer(1, 100), "5");
/// The options of all types. Training does not depend on them.
const COMMON: [OptionSpec; 3] = [POLICIES, VERSION, KEEP_VERSIONS];
const LABEL: OptionSpec = ("label", Name, "label");
const HOLDOUT: OptionSpec = ("holdout", Number(0.0, 0.9), "0.2");
const SEED: OptionSpec = ("seed", Integer(0, u32::MAX), "0");
const MAX_ROWS: OptionSpec = ("max_rows", Integer(10, 1_000_000_000), "1000000");

const fn l2_reg(default: &'static str) -> OptionSpec {
    ("l2_reg", Number(0.0, 1e12), default)
}

const fn max_iterations(default: &'static str) -> OptionSpec {
    ("max_iterations", Integer(1, 10_000), default)
}

const TREES: &[OptionSpec] = &[
    LABEL,
    HOLDOUT,
    SEED,
    MAX_ROWS,
    l2_reg("1"),
    max_iterations("50"),
    ("learn_rate", Number(0.0001, 1.0), "0.1"),
    ("max_tree_depth", Integer(1, 12), "6"),
    ("min_tree_child_weight", Number(0.0, 1e9), "1"),
];

const TYPES: [(&str, ModelType, &[OptionSpec]); 7] = [
    ("linear_reg", ModelType::LinearRegression, &[LABEL, HOLDOUT, SEED, MAX_ROWS, l2_reg("0")]),
    (
        "logistic_reg",
        ModelType::LogisticRegression,
        &[LABEL, HOLDOUT, SEED, MAX_ROWS, l2_reg("1"), max_iterations("200")],
    ),
    ("boosted_tree_regressor", ModelType::TreeRegressor, TREES),
    ("boosted_tree_classifier", ModelType::TreeClassifier, TREES),
    (
        "kmeans",
        ModelType::KMeans,
        &[HOLDOUT, SEED, MAX_ROWS, max_iterations("300"), ("num_clusters", Integer(2, 1000), "5")],
    ),
    (
        "matrix_factorization",
        ModelType::MatrixFactorization,
        &[
            HOLDOUT,
            SEED,
            max_iterations("15"),
            ("user_col", Name, "user_id"),
            ("item_col", Name, "item"),
            ("rating_col", Name, ""),
            ("num_factors", Integer(1, 256), "32"),
            ("l2_reg", Number(0.000_001, 1e12), "0.1"),
            ("wals_alpha", Number(0.0, 1e6), "1"),
            ("feedback_type", Domain::OneOf(&["implicit"]), "implicit"),
        ],
    ),
    ("onnx", ModelType::Onnx, &[("features", Name, "")]),
];

/// The options of one model, with their defaults.
#[derive(Clone)]
pub(crate) struct Options {
    pub(crate) model_type: ModelType,
    pub(crate) type_name: &'static str,
    values: Vec<(&'static str, String)>,
}

impl Options {
    /// Reads options that [`check_options`] has accepted.
    pub(crate) fn new(model: &Object) -> Result<Options> {
        let (type_name, model_type, specs) = find_type(model.of_type())?;
        let values = specs.iter().map(|(key, _, default)| (*key, model.option(key).unwrap_or(default).to_string()));
        Ok(Options { model_type, type_name, values: values.collect() })
    }

    pub(crate) fn text(&self, key: &str) -> Option<&str> {
        self.values.iter().find(|(name, value)| *name == key && !value.is_empty()).map(|(_, value)| value.as_str())
    }

    pub(crate) fn number(&self, key: &str) -> f64 {
        self.text(key).and_then(|text| text.parse().ok()).expect("a numeric option is checked and has a default")
    }

    pub(crate) fn count(&self, key: &str) -> usize {
        self.number(key) as usize
    }

    pub(crate) fn create_rng(&self) -> fastrand::Rng {
        fastrand::Rng::with_seed(self.number("seed") as u64)
    }
}

pub(crate) fn is_training_option(key: &str) -> bool {
    COMMON.iter().all(|(name, ..)| *name != key)
}

pub(crate) fn has_version_options(model: &Object) -> bool {
    model.option(VERSION.0).or(model.option(KEEP_VERSIONS.0)).is_some()
}

pub(crate) fn find_pinned_version(model: &Object) -> Option<i64> {
    model.option(VERSION.0)?.parse().ok()
}

pub(crate) fn count_kept_versions(model: &Object) -> usize {
    model.option(KEEP_VERSIONS.0).unwrap_or(KEEP_VERSIONS.2).parse().expect("the option is checked")
}

pub(crate) fn find_model_type(name: &str) -> Result<ModelType> {
    find_type(name).map(|(_, model_type, _)| model_type)
}

fn find_type(name: &str) -> Result<(&'static str, ModelType, &'static [OptionSpec])> {
    TYPES.into_iter().find(|(known, ..)| *known == name).ok_or_else(|| {
        let valid = TYPES.map(|(name, ..)| name).join(", ");
        invalid_parameter(format!("unrecognized model type \"{name}\"")).hint(format!("Valid types are {valid}."))
    })
}

pub(crate) fn list_options(model: &Object) -> Result<Vec<&'static str>> {
    Ok(find_type(model.of_type())?.2.iter().chain(&COMMON).map(|(key, ..)| *key).collect())
}

/// Fails with 22023 for an unknown type or option, and for a value outside of its domain.
pub(crate) fn check_options(model: &Object, run_options: &[&str]) -> Result<()> {
    let (_, _, specs) = find_type(model.of_type())?;
    for (key, value) in &model.clauses.options {
        let Some((_, domain, _)) = specs.iter().chain(&COMMON).find(|(name, ..)| name == key) else {
            let mut valid: Vec<&str> = list_options(model)?;
            valid.extend(run_options);
            return Err(unknown(key, &valid));
        };
        let OptionValue::Text(text) = value else {
            return Err(invalid_parameter(format!("option \"{key}\" cannot be a secret")));
        };
        let (is_valid, expected) = match *domain {
            Name => (!text.is_empty(), "a column name".to_string()),
            Integer(min, max) => {
                (text.parse().is_ok_and(|n: u32| (min..=max).contains(&n)), format!("an integer from {min} to {max}"))
            }
            Number(min, max) => {
                (text.parse().is_ok_and(|n: f64| (min..=max).contains(&n)), format!("a number from {min} to {max}"))
            }
            Domain::OneOf(words) => (words.iter().any(|word| word.eq_ignore_ascii_case(text)), words.join(" or ")),
        };
        if !is_valid {
            return Err(invalid(key, text).hint(format!("It takes {expected}.")));
        }
    }
    Ok(())
}
