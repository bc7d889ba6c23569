import { expect, test } from 'vitest';
import { convert } from '../../../test/support/compose/converted.ts';

const converted = (service: string, volume = '', top = '') =>
  convert(`services: {web: {image: a, volumes: ["data:/m"], ${service}}}\nvolumes: {data: {${volume}}}\n${top}`);

test.each([
  ['x-berth-shedule: "@daily"', '', '', 'did you mean x-berth-schedule?'],
  ['x-berth-cron: "@daily"', '', '', 'expected one of x-berth-accept'],
  ['x-berth-size: 5g', '', '', 'directly under volumes.NAME'],
  ['deploy: {x-berth-pin: false}', '', '', 'directly under services.NAME'],
  ['', 'x-berth-pin: false', '', 'directly under services.NAME'],
  ['', '', 'x-berth-host: a.test', 'directly under services.NAME'],
])('the extension %s%s%s causes a warning', (service, volume, top, warning) => {
  const { errors, warnings } = converted(service, volume, top);
  expect(errors).toEqual([]);
  expect(warnings).toContainEqual(expect.stringContaining(warning));
});

test('extensions in their places, and those of other tools, cause no warning', () => {
  const { warnings } = converted('x-berth-traffic: near, x-other: 1', 'x-berth-size: 1g', 'x-common: {}');
  expect(warnings.join()).not.toContain('ignored');
});

test.each(['20Gi', '20g', '21474836480'])('a volume of %s has 20 GiB', (size) => {
  expect(JSON.stringify(converted('', `x-berth-size: ${size}`).stack.shared)).toContain('"storage":"20Gi"');
});

test('a small size needs a unit, unless it is 0', () => {
  const upload = (size: string) => converted(`x-berth-host: [{host: a.test, port: 80, max_upload: ${size}}]`).errors;
  expect(converted('', 'x-berth-size: 20').errors.join()).toContain('such as 20m or 20g, got 20 bytes');
  expect(upload('100').join()).toContain('max_upload: expected a size with a unit');
  expect(['0', '100b'].flatMap(upload)).toEqual([]);
});

test.each([
  ['', '', true],
  [', x-berth-restart-unhealthy: false', '', false],
  ['', 'x-berth-restart-unhealthy: false', false],
  [', x-berth-restart-unhealthy: true', 'x-berth-restart-unhealthy: false', true],
])('with "%s" in a service and "%s" at the top, a failing check restarts it: %s', (own, top, restarts) => {
  const { errors, stack, warnings } = converted(`healthcheck: {test: "true"}${own}`, '', top);
  const text = JSON.stringify(stack.services[0]?.workload);
  expect([errors, text.includes('readinessProbe'), text.includes('livenessProbe')]).toEqual([[], true, restarts]);
  expect(warnings.join()).not.toContain('ignored');
});

test('x-berth-restart-unhealthy must be a boolean, in one of its two places', () => {
  expect(converted('', '', 'x-berth-restart-unhealthy: never').errors).toEqual([expect.stringContaining('never')]);
  expect(converted('', 'x-berth-restart-unhealthy: false').warnings.join()).toContain(
    'directly under services.NAME, or at the top of the file',
  );
});
