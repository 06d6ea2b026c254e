//! Trains the models that read features: encodes them, holds rows out, fits and evaluates.

use std::ops::Range;

use sightline_types::error::{Error, Result, SqlState};

use super::sample::{Rows, Sample};
use super::{pack_model, too_few_rows};
use crate::control::Control;
use crate::estimator::encoding::{Design, Encoding, list_starts, measure_spread};
use crate::estimator::metrics::Evaluator;
use crate::estimator::tabular::{Predictor, Tabular};
use crate::estimator::{boosting, kmeans, linear};
use crate::model::{Header, Parameters};
use crate::options::{ModelType, Options};
use crate::stored::{Signature, TrainedModel, ValueKind};
use crate::values::{invalid_parameter, out_of_range};

/// A text feature gets a column for each of this many of its most frequent values.
const MAX_CATEGORIES: usize = 100;
const MAX_CLASSES: usize = 100;
/// The limit for the columns of all features together.
const MAX_WIDTH: usize = 2000;

pub(super) fn train(
    sample: Sample,
    options: &Options,
    signature: Signature,
    control: &Control,
) -> Result<TrainedModel> {
    let rows = sample.finish(options, control)?;
    let count = rows.count();
    if count < 2 {
        return Err(too_few_rows(count));
    }
    let split = (count - (count as f64 * options.number("holdout")) as usize).max(2);
    let encodings = fit_encodings(&rows, split, &signature, control)?;
    let (classes, labels) = read_labels(&rows, &signature, control)?;
    let design = encode_rows(&rows, 0..split, &encodings, control)?;
    let targets = &labels[..split];
    let (predictor, prior) = match options.model_type {
        ModelType::KMeans => (kmeans::fit(&design, options, control)?, design.compute_means()),
        ModelType::LinearRegression | ModelType::TreeRegressor => fit_regression(&design, targets, options, control)?,
        _ => {
            let mut shares = vec![0.0; classes.len()];
            targets.iter().for_each(|class| shares[*class as usize] += 1.0);
            shares.iter_mut().for_each(|share| *share /= split as f64);
            let predictor = if options.model_type == ModelType::TreeClassifier {
                boosting::fit_classifier(&design, targets, &shares, options, control)?
            } else {
                linear::fit_logistic(&design, targets, classes.len(), options, control)?
            };
            (predictor, shares)
        }
    };
    let model = Tabular { encodings, classes, prior, predictor };
    if !model.fits(&signature) {
        return Err(out_of_range("the parameters of the model are out of range"));
    }
    drop(design);
    let (tested, source) = if split < count { (split..count, "holdout") } else { (0..count, "training") };
    let mut evaluator = Evaluator::new(&model);
    for start in tested.clone().step_by(8192) {
        let batch = start..tested.end.min(start + 8192);
        let design = encode_rows(&rows, batch.clone(), &model.encodings, control)?;
        evaluator.add(&model, &design, &labels[batch], control)?;
    }
    let header = Header { evaluation: Some(evaluator.finish(source)), parameters: Parameters::Tabular(model) };
    pack_model(&header, &[], signature, split, control)
}

fn fit_regression(
    design: &Design,
    labels: &[f64],
    options: &Options,
    control: &Control,
) -> Result<(Predictor, Vec<f64>)> {
    let (mean, deviation) = measure_spread(labels.iter().copied());
    if !deviation.is_finite() {
        return Err(out_of_range("the values of the label are too large"));
    }
    if deviation == 0.0 {
        control.notify("the label is constant".to_string());
    }
    let predictor = if options.model_type == ModelType::TreeRegressor {
        boosting::fit_regressor(design, labels, (mean, deviation), options, control)?
    } else {
        linear::fit_least_squares(design, labels, mean, options.number("l2_reg"), control)?
    };
    Ok((predictor, vec![mean]))
}

/// Learns the encoding of each feature from the first `count` rows.
fn fit_encodings(rows: &Rows, count: usize, signature: &Signature, control: &Control) -> Result<Vec<Encoding>> {
    let (mut encodings, mut any_varies) = (Vec::new(), false);
    for (column, feature) in signature.features.iter().enumerate() {
        control.check()?;
        let values = (0..count).map(|row| rows.get(row, column)).filter(|value| !value.is_nan());
        let present = values.clone().count();
        if present == 0 {
            return Err(invalid_parameter(format!("feature \"{}\" is NULL in all training rows", feature.name)));
        }
        let (encoding, varies) = match &rows.strings[column] {
            Some(strings) => {
                let values = choose_categories(strings, values);
                let varies = values.len() > 1 || present < count;
                (Encoding::Category { values }, varies)
            }
            None => {
                let (mean, deviation) = measure_spread(values);
                if !deviation.is_finite() {
                    return Err(out_of_range(format!("the values of feature \"{}\" are too large", feature.name)));
                }
                (Encoding::Number { mean, scale: if deviation > 0.0 { deviation } else { 1.0 } }, deviation > 0.0)
            }
        };
        if !varies {
            control.notify(format!("feature \"{}\" is constant", feature.name));
        }
        any_varies |= varies;
        encodings.push(encoding);
    }
    if !any_varies {
        return Err(invalid_parameter("all features are constant in the training rows"));
    }
    match list_starts(&encodings)[encodings.len()] {
        width if width > MAX_WIDTH => {
            let text = format!("the features need {width} columns, and the limit is {MAX_WIDTH}");
            Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, text)
                .detail(format!("A text feature needs a column for each value, up to {MAX_CATEGORIES}.")))
        }
        _ => Ok(encodings),
    }
}

/// The most frequent strings, in their order.
fn choose_categories(strings: &[String], codes: impl Iterator<Item = f64>) -> Vec<String> {
    let mut counts = vec![0_usize; strings.len()];
    codes.for_each(|code| counts[code as usize] += 1);
    let mut chosen = Vec::from_iter((0..strings.len()).filter(|code| counts[*code] > 0));
    chosen.sort_by_key(|code| std::cmp::Reverse(counts[*code]));
    chosen.truncate(MAX_CATEGORIES);
    chosen.sort_unstable();
    chosen.into_iter().map(|code| strings[code].clone()).collect()
}

/// Returns the classes in the order of their type, and each row's class number or value.
fn read_labels(rows: &Rows, signature: &Signature, control: &Control) -> Result<(Vec<String>, Vec<f64>)> {
    control.reserve(rows.count() * size_of::<f64>())?;
    let Some(label) = &signature.label else { return Ok((Vec::new(), vec![0.0; rows.count()])) };
    let column = signature.features.len();
    let mut labels = Vec::from_iter((0..rows.count()).map(|row| rows.get(row, column)));
    let Some(strings) = &rows.strings[column] else { return Ok((Vec::new(), labels)) };
    // Sampling may have replaced all rows of a class.
    let mut is_used = vec![false; strings.len()];
    labels.iter().for_each(|code| is_used[*code as usize] = true);
    let mut codes = Vec::from_iter((0..strings.len()).filter(|code| is_used[*code]));
    if codes.len() < 2 {
        return Err(invalid_parameter(format!("label \"{}\" has only one class", label.name)));
    }
    if codes.len() > MAX_CLASSES {
        let text = format!("label \"{}\" has {} classes, and the limit is {MAX_CLASSES}", label.name, codes.len());
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, text));
    }
    if label.kind == ValueKind::Integer {
        codes.sort_by_key(|code| strings[*code].parse::<i64>().ok());
    }
    let mut numbers = vec![0.0; strings.len()];
    codes.iter().enumerate().for_each(|(number, code)| numbers[*code] = number as f64);
    labels.iter_mut().for_each(|code| *code = numbers[*code as usize]);
    Ok((codes.into_iter().map(|code| strings[code].clone()).collect(), labels))
}

fn encode_rows(rows: &Rows, range: Range<usize>, encodings: &[Encoding], control: &Control) -> Result<Design> {
    let mut design = Design::new(encodings, range.len(), control)?;
    for (feature, encoding) in encodings.iter().enumerate() {
        control.check()?;
        for (row, value) in range.clone().map(|row| rows.get(row, feature)).enumerate() {
            match &rows.strings[feature] {
                _ if value.is_nan() => {}
                Some(strings) => design.set_category(row, feature, encoding, &strings[value as usize]),
                None => design.set_number(row, feature, encoding, value),
            }
        }
    }
    Ok(design)
}
