import { expect, test } from 'vitest';
import { ruleProgram } from '../../src/cel/schema/rule-program.ts';
import type { RuleSchema } from '../../src/cel/schema/rule-schema.ts';
import { schemaType } from '../../src/cel/schema/schema-type.ts';

const text = { type: 'string', maxLength: 100 };
const list = (items: RuleSchema): RuleSchema => ({ type: 'array', maxItems: 30, items });
const schema: RuleSchema = {
  type: 'object',
  properties: {
    s: text,
    e: { 'x-kubernetes-int-or-string': true },
    b: { ...text, format: 'byte' },
    l: list(text),
    m: { type: 'object', maxProperties: 20, additionalProperties: text },
    o: { type: 'object', properties: { s: text } },
    os: list({ type: 'object', properties: { s: text } }),
  },
};

/** The figures are those that Kubernetes 1.37 gives. */
test.each<[string, number]>([
  ['type(self.e) == string', 4],
  ['self.e + self.e == 2', 629_151],
  ['self.m.a.matches("a+")', Infinity],
  ['self.s.split("/")[0].matches("a+")', 84],
  ['self.s.split("/").all(p, p.matches("a+"))', 2083],
  ['self.s.split("/", 2).all(p, p == "a")', 91],
  ['self.s.find("a+").matches("b+")', 84],
  ['self.l.join(",").matches("a+")', 2408],
  ['self.os.filter(o, o.s == "a").all(o, o.s.matches("a+"))', 1874],
  ['self.os.filter(o, o.s == "a")[0].s.matches("a+")', 536],
  ['(has(self.l) ? self.l : []).all(x, x.matches("a+"))', 162],
  ['{"a": "bb"}["a"] == self.s', 34],
  ['self.?s.optMap(x, x.size()).orValue(0) > 1', 21],
  ['self.?o.value().s.matches("a+")', 5],
  ['bytes(self.s) == self.b', 54],
  ['self.l.distinct().size() == 1', 1815],
  ['self.l.slice(0, 2).size() == 2', 17],
  ['self.os.sortBy(o, o.s).size() > 1', 2348],
  ['lists.range(5).all(i, i < 5)', 42],
  ['url(self.s) == url(self.s)', 124],
  ['cidr(self.s).ip() == ip(self.s)', 86],
])('%s is estimated to cost %d', (rule, cost) => {
  const data = schemaType(schema, false);
  if (data === undefined) throw new Error('the schema has no type');
  const { program } = ruleProgram({ rule }, schema, data);
  expect('error' in program ? program.error : program.costMax(data)).toBe(cost);
});
