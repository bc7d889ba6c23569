import { expect, test } from 'vitest';
import { parseRoute, printRoute } from '../src/page/model/route.ts';

test('the selection survives a round trip through the URL, whatever its name', () => {
  const route = { view: 'why', chosen: ['shop', 'a/b?c&d=e %'], namespace: 'shop', at: '12@34' } as const;
  expect(parseRoute(printRoute(route))).toEqual(route);
});

test.each(['', '#', '#/', '#/nowhere', '#/%E0%A4%A'])('%j leads to the start page', (hash) => {
  expect(parseRoute(hash).view).toBe('home');
});
