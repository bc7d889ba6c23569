import { noSettings, type StackSettings } from '@berth/compose';
import { expect, test } from 'vitest';
import { variablesOf } from '../src/cluster/container-variables.ts';
import { convertSingleFile, projectNameOf } from '../src/planning/single-file.ts';
import { containersIn } from '../src/review/comparison.ts';

const text = `services:
  web:
    image: web:$TAG
    env_file: web.env
    environment: [GREETING=$GREETING]
`;
const settings: StackSettings = {
  ...noSettings,
  envFiles: new Map([
    ['prod.env', { text: 'GREETING=stored' }],
    ['web.env', { text: 'DB_PASSWORD=sesame' }],
  ]),
  projectEnvFiles: ['prod.env'],
};
const variables = new Map(Object.entries({ TAG: '7', GREETING: 'typed' }));
const convert = (more: Partial<StackSettings>) =>
  convertSingleFile({ text, stack: 'shop', namespace: 'shop', variables, settings: { ...settings, ...more } });

test.each([[[]], [['compose.prod.yaml']]])('a file gets the stored values if the stored files are %j', (files) => {
  const { errors, stack, variableNames } = convert({ files });
  expect(errors).toEqual([]);
  const objects = [...(stack?.shared ?? []), ...(stack?.services ?? []).map(({ workload }) => workload)];
  const [web = expect.unreachable()] = containersIn(objects);
  const values = [...variablesOf(web, objects)].map(([name, { value }]) => `${name}=${value}`);
  expect([web.image, ...values.toSorted()]).toEqual(['web:7', 'DB_PASSWORD=sesame', 'GREETING=stored']);
  expect(variableNames).toEqual(['TAG']);
});

test.each([
  [{ files: ['compose.yaml', 'mail.yaml'] }, 'stored settings also name mail.yaml'],
  [{ lines: 'COMPOSE_FILE=compose.yaml:mail.yaml' }, 'mail.yaml'],
])('one file is refused for a stack whose settings have %j', (more, message) => {
  const { errors, stack } = convert(more);
  expect([stack, JSON.stringify(errors)]).toEqual([undefined, expect.stringContaining(message)]);
});

test.each([
  ['name: shop${SUFFIX:--staging}', 'shop-staging'],
  ['name: shop.v2', 'shop.v2'],
  ['"name": v$TAG', 'v7'],
  ['services: {}', undefined],
])('the file %j has the name %j', (own, name) => {
  expect(projectNameOf({ text: own, variables })).toBe(name);
});

test('a file with too many services is refused with their number', () => {
  const text = `services:\n${Array.from({ length: 201 }, (_, at) => `  s${at}: {image: a}\n`).join('')}`;
  const { errors, stack } = convertSingleFile({ text, stack: 'shop', namespace: 'shop', variables: new Map() });
  expect([stack, errors.map(({ message }) => message)]).toEqual([undefined, [expect.stringMatching(/200.* got 201/)]]);
});
