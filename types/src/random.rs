//! Pseudo-random numbers that a seed repeats, for tests and for the mirror store.

/// A generator whose whole state is one number, so that a failure can print it.
#[derive(Clone, Debug)]
pub struct SeededRandom(pub u64);

impl SeededRandom {
    /// A number below `bound`.
    ///
    /// # Panics
    /// If `bound` is 0.
    pub fn below(&mut self, bound: u64) -> u64 {
        let mut generator = fastrand::Rng::with_seed(self.0);
        let number = generator.u64(..bound);
        self.0 = generator.get_seed();
        number
    }
}
