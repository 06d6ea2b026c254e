//! Discrete Laplace noise, sampled exactly from the system's random bytes.
//!
//! It uses only integers, because the rounding of floating-point noise reveals the value that it is added to. The method is that of
//! Canonne, Kamath and Steinke, "The Discrete Gaussian for Differential Privacy" (2020).

use ring::rand::{SecureRandom, SystemRandom};
use sightline_types::error::{Error, Result};

/// The most probability with which a query releases a group of one unit.
const QUERY_DELTA: f64 = 1e-6;
/// The same for all queries of a budget together.
const BUDGET_DELTA: f64 = 2e-5;

/// The delta of a query. It gets the same share of [`BUDGET_DELTA`] as of the budget, so counting epsilon bounds both.
pub(super) fn compute_delta(epsilon: u64, budget: u64) -> f64 {
    QUERY_DELTA.min(BUDGET_DELTA * epsilon as f64 / budget as f64)
}

/// The distribution that gives `n` a probability proportional to `exp(-|n| * numerator / denominator)`.
#[derive(Clone, Copy)]
pub(super) struct Laplace {
    pub(super) numerator: u128,
    pub(super) denominator: u128,
}

impl Laplace {
    /// The noise that hides a change of `sensitivity` as well as this one hides a change of 1.
    pub(super) fn scale(self, sensitivity: u128) -> Laplace {
        Laplace { denominator: self.denominator * sensitivity, ..self }
    }

    /// The least count that 1 plus this noise reaches with a probability of at most `delta`.
    pub(super) fn compute_threshold(self, delta: f64) -> i128 {
        let rate = self.numerator as f64 / self.denominator as f64;
        1 + (-(delta * (1.0 + (-rate).exp())).ln() / rate).ceil() as i128
    }

    pub(super) fn draw(self, random: &mut Random) -> Result<i128> {
        Ok(self.draw_geometric(random)? - self.draw_geometric(random)?)
    }

    /// Draws the fractional and whole parts of an exponential variable separately, so the time does not grow with the scale.
    fn draw_geometric(self, random: &mut Random) -> Result<i128> {
        let mut steps = random.draw_below(self.denominator)?;
        while !random.flip_exponential(steps, self.denominator)? {
            steps = random.draw_below(self.denominator)?;
        }
        while random.flip_exponential(1, 1)? {
            steps += self.denominator;
        }
        Ok((steps / self.numerator).cast_signed())
    }
}

/// A buffer of unpredictable bytes.
#[derive(Default)]
pub(super) struct Random(Vec<[u8; 16]>);

impl Random {
    /// A uniform integer in `0..limit`.
    pub(super) fn draw_below(&mut self, limit: u128) -> Result<u128> {
        let mask = limit.next_power_of_two() - 1;
        if mask == 0 {
            return Ok(0);
        }
        loop {
            match self.0.pop().map(|bytes| u128::from_le_bytes(bytes) & mask) {
                Some(number) if number < limit => return Ok(number),
                Some(_) => {}
                None => self.0 = generate_blocks()?,
            }
        }
    }

    /// True with the probability `exp(-numerator / denominator)`, for a ratio of at most 1.
    fn flip_exponential(&mut self, numerator: u128, denominator: u128) -> Result<bool> {
        let mut round = 1;
        while self.draw_below(denominator * round)? < numerator {
            round += 1;
        }
        Ok(round % 2 == 1)
    }
}

fn generate_blocks() -> Result<Vec<[u8; 16]>> {
    let mut blocks = vec![[0; 16]; 256];
    let filled = SystemRandom::new().fill(blocks.as_flattened_mut());
    filled.map(|()| blocks).map_err(|_| Error::internal("the system has no random bytes"))
}
