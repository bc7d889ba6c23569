// Models that compare releases load the hollow node from this path, which it has in 0.2.0.
export { openHollowNode } from '../../../../test/support/node-agent/hollow-node.ts';
