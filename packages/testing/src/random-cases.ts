const setting = process.env['BERTH_TEST_CASES'] ?? '0.1';

/**
 * The number of seeds or generated cases for a test that is slow with all of them. The unit, integration and slow
 * tiers run a tenth, and the others run `full`. `BERTH_TEST_CASES` sets another multiple of `full`.
 */
export function randomCases(full: number): number {
  const multiple = Number(setting);
  if (!(multiple > 0)) throw new Error(`BERTH_TEST_CASES: got "${setting}"; expected a positive number, such as 10`);
  return Math.ceil(full * multiple);
}
