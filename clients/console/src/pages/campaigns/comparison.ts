// Compares the variants of an A/B split with each other.

export interface Sample {
  enrolled: number;
  converted: number;
}

export interface Comparison<S> {
  best: S;
  second: S;
  /** The difference of their rates. */
  lead: number;
  /** Null while there are too few conversions, or too few others, for the test. */
  p: number | null;
}

/** The normal approximation needs this many expected cases in each cell. */
const EXPECTED_MIN = 5;

/** The chance of a standard normal value further from 0 than `z`, to within 2e-7 (Abramowitz and Stegun, 7.1.26). */
function computeTails(z: number): number {
  const x = Math.abs(z) / Math.SQRT2;
  const t = 1 / (1 + 0.3275911 * x);
  return [1.061405429, -1.453152027, 1.421413741, -0.284496736, 0.254829592].reduce((sum, factor) => (sum + factor) * t, 0) * Math.exp(-x * x);
}

/** Tests the best variant against the next, by a pooled z-test. The data chose this pair, so p is multiplied by the number of pairs. */
export function compareVariants<S extends Sample>(variants: S[]): Comparison<S> | null {
  const computeRate = ({ enrolled, converted }: Sample): number => converted / enrolled;
  const [best, second] = variants.toSorted((a, b) => computeRate(b) - computeRate(a));
  if (!second) return null;
  const [lead, pooled] = [computeRate(best) - computeRate(second), (best.converted + second.converted) / (best.enrolled + second.enrolled)];
  if (Math.min(best.enrolled, second.enrolled) * Math.min(pooled, 1 - pooled) < EXPECTED_MIN) return { best, second, lead, p: null };
  const error = Math.sqrt(pooled * (1 - pooled) * (1 / best.enrolled + 1 / second.enrolled));
  const pairs = (variants.length * (variants.length - 1)) / 2;
  return { best, second, lead, p: Math.min(1, computeTails(lead / error) * pairs) };
}
