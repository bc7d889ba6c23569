import { expect, test } from 'vitest';
import { convert } from '../../../test/support/compose/converted.ts';

const converted = (service: string, volume = '', top = '') =>
  convert(`services: {web: {image: a, volumes: ["data:/m"], ${service}}}\nvolumes: {data: {${volume}}}\n${top}`);

test.each([
  ['x-berth-shedule: "@daily"', '', '', 'did you mean x-berth-schedule?'],
  ['x-berth-cron: "@daily"', '', '', 'expected one of x-berth-autoscale'],
  ['x-berth-size: 5g', '', '', 'directly under volumes.NAME'],
  ['deploy: {x-berth-pin: false}', '', '', 'directly under services.NAME'],
  ['', 'x-berth-backup: false', '', 'directly under services.NAME'],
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
