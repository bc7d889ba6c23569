import { expect, test } from 'vitest';
import { cordonHoldersOf, featureMarkers, type Node, withCordonHolders } from '../../src/index.ts';

test('agents send the markers that servers of 0.2.0 read', () => {
  expect(featureMarkers('0.3.0+a')).toEqual({
    'berth.dev/capture-version': '1',
    'berth.dev/overlay-version': '1',
    'berth.dev/weights-version': '0.3.0+a',
  });
});

test('a server of e44af5d can uncordon a node only while its drill is the only holder', () => {
  const key = 'berth.dev/cordoned-by-drill';
  const node: Node = { apiVersion: 'v1', kind: 'Node', metadata: { annotations: { [key]: 'd' } }, spec: {} };
  const marked = (holders: string[]) => withCordonHolders(node, holders).metadata.annotations?.[key];
  expect(cordonHoldersOf(node)).toEqual(['d']);
  expect([['d'], ['d', 'm'], ['m'], []].map(marked)).toEqual(['d', undefined, undefined, undefined]);
});
