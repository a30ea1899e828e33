/** Capped exponential backoff: `first` for 0 retries, and twice as much for each retry, up to `max`. */
export function exponentialBackoff(first: number, retries: number, max: number): number {
  return first === 0 ? 0 : Math.min(first * 2 ** retries, max); // 0 times Infinity would be NaN
}
