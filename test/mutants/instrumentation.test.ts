import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { instrument, type Selection } from './instrumentation.ts';
import { MutantSwitch } from './mutant-switch.ts';

/** The value of the expression with each mutant, after its own value. */
function results(expression: string, selection: Selection = {}): readonly string[] {
  const { code, mutants } = instrument('a.ts', `/* ü */ const x = ${expression}; x`, selection);
  return [{ id: undefined, name: 'x' }, ...mutants].map(({ id, name }) => {
    const mutantSwitch = new MutantSwitch();
    mutantSwitch.activate(id);
    return `${name} = ${runInNewContext(code, { mutantSwitch, no: () => false, yes: true, list: [1, 2] })}`;
  });
}

test.each([
  ['yes && no()', ['x = false', 'x: yes -> true = false', 'x: no() -> true = true', 'x: yes && no() -> false = false']],
  ['1 < 1', ['x = false', 'x: 1 < 1 -> <= = true', 'x: 1 < 1 -> true = true', 'x: 1 < 1 -> false = false']],
  ['[1, 2, 1]', ['x = 1,2,1', 'x: 1 -> removed = 2,1', 'x: 2 -> removed = 1,1', 'x: 1 -> removed (2) = 1,2']],
  ['([] ?? 1)?.some(no)', ['x = false', 'x: ([] ?? 1)?.some -> every = true']],
  ['list.findLast(Boolean)', ['x = 2', 'x: list.findLast -> find = 1']],
  ['new (class { #find = 1; own = this.#find })().own', ['x = 1']],
  ['Math.min(1, 2)', ['x = 1', 'x: Math.min -> max = 2']],
  ['list?.[0]', ['x = 1', 'x: list?.[0] -> last = 2']],
  ['list[0] = 3', ['x = 3']],
  ['list.at(-1)', ['x = 2', 'x: list.at(-1) -> first = 1']],
  ['list.toSorted((a, b) => a - b)', ['x = 1,2', 'x: list.toSorted((a, b) => a - b) -> reversed = 2,1']],
  ['yes ? "one pod" : "two pods"', ['x = one pod']],
])('the mutants of %s', (expression, expected) => {
  expect(results(expression)).toEqual(expected);
});

test('a selection limits the mutants, and must name declarations of the file', () => {
  const expected = ['x = false', 'x: !1 -> true = true', 'x: !1 -> false = false'];
  expect(results('{ a: !1, b: !2 }.a', { only: ['a'] })).toEqual(expected);
  expect(results('{ a: !1, b: !2 }.a', { except: ['b'] })).toEqual(expected);
  expect(() => results('1', { only: ['renamed'] })).toThrow('a.ts does not declare renamed');
});

test('a mutant that causes an endless loop throws', () => {
  const mutantSwitch = new MutantSwitch();
  mutantSwitch.activate('a', 1);
  expect(mutantSwitch.isActive('a')).toBe(true);
  expect(() => mutantSwitch.isActive('a')).toThrow('endless loop');
});
