//! Random numbers that depend only on a key. The algorithm is SplitMix64, and is fixed here so that no upgrade changes the data.

pub(super) struct Random(u64);

impl Random {
    /// `stream` separates the uses of one seed, and `key` is the number of a slot or an entity.
    pub(super) fn new(seed: i64, stream: &str, key: i64) -> Random {
        let stream = stream.bytes().fold(0_u64, |hash, byte| hash.wrapping_mul(131).wrapping_add(byte.into()));
        let mut random = Random(seed.cast_unsigned());
        for part in [stream, key.cast_unsigned()] {
            random.0 = random.draw_bits() ^ part;
        }
        random
    }

    fn draw_bits(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let bits = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        bits ^ (bits >> 31)
    }

    /// From 0 up to, but not including, 1.
    pub(super) fn draw_fraction(&mut self) -> f64 {
        (self.draw_bits() >> 11) as f64 / (1_u64 << 53) as f64
    }

    pub(super) fn draw_bool(&mut self, probability: f64) -> bool {
        self.draw_fraction() < probability
    }

    pub(super) fn draw_below(&mut self, limit: i64) -> i64 {
        (self.draw_fraction() * limit as f64) as i64
    }

    /// As `draw_below`, but small numbers are more frequent.
    pub(super) fn draw_skewed(&mut self, limit: i64) -> i64 {
        let fraction = self.draw_fraction();
        (fraction * fraction * limit as f64) as i64
    }

    pub(super) fn choose<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.draw_below(items.len() as i64) as usize]
    }

    /// Chooses among items with percentages that add up to 100.
    pub(super) fn choose_weighted<T: Copy>(&mut self, items: &[(i64, T)]) -> T {
        let mut rest = self.draw_below(100);
        let found = items.iter().find(|(percent, _)| {
            rest -= percent;
            rest < 0
        });
        found.expect("the percentages add up to 100").1
    }
}
