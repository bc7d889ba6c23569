import { expect, test } from 'vitest';
import { PauseAdvice } from '../../src/volume/capture/pause-advice.ts';

const gibibyte = 2 ** 30;
const command = 'run "berth node storage n1 --loop-file"';

/** Its passes have copied 1 GiB in 4 s, 1 s and 2 s. */
function adviceFor(seconds: number, causes = { lacksReflinks: true, lacksWatcher: false }): PauseAdvice {
  const advice = new PauseAdvice({ seconds, setting: 'the limit', nodeName: 'n1' }, causes);
  for (const tookMs of [4_000, 1_000, 2_000]) advice.recordPass(gibibyte, tookMs);
  return advice;
}

test('a pause is refused only if the fastest pass was clearly too slow for it', () => {
  expect(adviceFor(5).refusal(7 * gibibyte)).toBeUndefined();
  expect(adviceFor(5).refusal(8 * gibibyte)).toContain(
    `need about 8 s, and 5 s are allowed: raise the limit, or ${command}`,
  );
});

test('a higher limit is proposed only if one can suffice', () => {
  expect(adviceFor(5).refusal(90 * gibibyte)).toContain(`allowed: ${command}`);
  expect(adviceFor(60, { lacksReflinks: false, lacksWatcher: true }).expiry()).toMatch(
    /60 s: install inotify-tools on node n1$/,
  );
});

test('a pause of half its limit is reported', () => {
  expect(adviceFor(5).warning(2_400)).toBeUndefined();
  expect(adviceFor(5).warning(2_600)).toBe(`the pause took 2.6 s of the allowed 5 s: raise the limit, or ${command}`);
});
