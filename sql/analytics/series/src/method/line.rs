//! A least-squares line that grows point by point. It holds centred sums, which stay accurate far from the origin.

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LineFit {
    count: f64,
    mean_x: f64,
    mean_y: f64,
    sxx: f64,
    sxy: f64,
    syy: f64,
}

impl LineFit {
    pub(crate) fn fit_points(points: impl IntoIterator<Item = (f64, f64)>) -> LineFit {
        let mut fit = LineFit::default();
        for (x, y) in points {
            fit.merge(&LineFit { count: 1.0, mean_x: x, mean_y: y, ..LineFit::default() });
        }
        fit
    }

    /// The line through values at the positions 0, 1, 2 and so on.
    pub(crate) fn fit_values(values: &[f64]) -> LineFit {
        LineFit::fit_points(values.iter().enumerate().map(|(x, y)| (x as f64, *y)))
    }

    /// Adds the points of another fit, which must have some.
    pub(crate) fn merge(&mut self, other: &LineFit) {
        let (dx, dy) = (other.mean_x - self.mean_x, other.mean_y - self.mean_y);
        let share = other.count / (self.count + other.count);
        let weight = self.count * share;
        self.sxx += other.sxx + weight * dx * dx;
        self.sxy += other.sxy + weight * dx * dy;
        self.syy += other.syy + weight * dy * dy;
        self.mean_x += share * dx;
        self.mean_y += share * dy;
        self.count += other.count;
    }

    pub(crate) fn mean(&self) -> f64 {
        self.mean_y
    }

    pub(crate) fn slope(&self) -> f64 {
        if self.sxx > 0.0 { self.sxy / self.sxx } else { 0.0 }
    }

    pub(crate) fn predict(&self, x: f64) -> f64 {
        self.mean_y + self.slope() * (x - self.mean_x)
    }

    /// The sum of the squared distances from the mean.
    pub(crate) fn total_squares(&self) -> f64 {
        self.syy
    }

    /// The sum of the squared distances from the line.
    pub(crate) fn residual_squares(&self) -> f64 {
        (self.syy - self.slope() * self.sxy).max(0.0)
    }
}
