import { expect, test } from 'vitest';
import { triedShareLine } from '../src/copies/tried-share.ts';

const row = (method: string, path: string, requests: number, clientErrors = 0) =>
  ({ method, host: 'shop.test', path, requests, clientErrors }) as const;
const visit = (path: string, last = path) => ({ route: { host: 'shop.test', path }, path: last });

test('the share counts all methods, and names the largest untried paths', () => {
  const paths = [
    row('GET', '/items/*', 100),
    row('GET', '/a', 1),
    row('POST', '/items/*', 500),
    row('PUT', '/b', 9),
    row('', '', 40),
    row('GET', '/.env', 900, 900),
  ];
  expect(triedShareLine(paths, [visit('/items/17')])).toEqual({
    subject: 'pages',
    result: 'unchecked',
    text: "POST shop.test/items/* (76 %), rare paths (6 %), PUT shop.test/b (1 %) and 1 more; the rehearsal has tried the paths of 15 % of the last day's 650 requests, without a login",
  });
});

test('only a site whose requests were all tried has passed', () => {
  const paths = [row('GET', '/', 5_000), row('GET', '/login', 1)];
  expect(triedShareLine(paths, [visit('/', '/login?next=/')])).toMatchObject({ result: 'passed' });
  expect(triedShareLine(paths, [visit('/')])).toMatchObject({
    result: 'unchecked',
    text: expect.stringMatching(/login \(<1 %\); .* 99 % /),
  });
  expect(triedShareLine([], [visit('/')])).toMatchObject({
    result: 'unchecked',
    text: expect.stringContaining('unknown'),
  });
});
