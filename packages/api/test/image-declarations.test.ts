import { expect, test } from 'vitest';
import { imageDeclarations } from '../src/index.ts';

test('only the TCP ports of an image are reported', () => {
  expect(imageDeclarations({ ExposedPorts: { '53/udp': {}, '8096/tcp': {}, '80': {} } }).ports).toEqual([80, 8096]);
});
