// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, haproxy, curl, rsync, restic, postgres, pg_amcheck

import { describe } from 'vitest';
import { kubectlCommands } from './api/kubectl-commands.ts';
import { rejections } from './api/rejections.ts';
import { addOns } from './local-cluster/add-ons.ts';
import { berthCommand } from './local-cluster/berth-command.ts';
import { dataCenterLoss } from './local-cluster/data-center-loss.ts';
import { database } from './local-cluster/database.ts';
import { npmRunDown } from './local-cluster/down.ts';
import { ingress } from './local-cluster/ingress.ts';
import { joining } from './local-cluster/joining.ts';
import { logs } from './local-cluster/logs.ts';
import { networkPolicies } from './local-cluster/network-policies.ts';
import { nodeLoss } from './local-cluster/node-loss.ts';
import { podFeatures } from './local-cluster/pods.ts';
import { removal } from './local-cluster/removal.ts';
import { rollouts } from './local-cluster/rollouts.ts';
import { scheduling } from './local-cluster/scheduling.ts';
import { selfHealing } from './local-cluster/self-healing.ts';
import { services } from './local-cluster/services.ts';
import { stackCheckouts } from './local-cluster/stack-checkouts.ts';
import { stackImages } from './local-cluster/stack-images.ts';
import { stacks } from './local-cluster/stacks.ts';
import { npmRunUp, start } from './local-cluster/start.ts';
import { streams } from './local-cluster/streams.ts';
import { team } from './local-cluster/team.ts';
import { teamStacks } from './local-cluster/team-stacks.ts';
import { volumes } from './local-cluster/volumes.ts';
import { workloads } from './local-cluster/workloads.ts';
import { suiteWithCluster } from './support/cluster-suite.ts';

let printed = '';
let shortLivedToken = '';
const cluster = suiteWithCluster(async (each) => {
  printed = await npmRunUp(each);
  shortLivedToken = (await each.berth('token', 'create', '--role', 'agent', '--ttl', '1m')).trim();
});

/** Runs suites concurrently, each with its tests in order. Each suite must use only its own namespace. */
function concurrently(title: string, suites: Readonly<Record<string, () => void>>): void {
  describe(title, () => {
    for (const [name, suite] of Object.entries(suites))
      describe(name, { concurrent: true }, () => void describe('in order', { concurrent: false }, suite));
  });
}

describe('npm run up', () => start(cluster, () => printed));
describe('self-healing', () => selfHealing(cluster));
describe('scheduling', () => scheduling(cluster));
concurrently('applications', {
  rollouts: () => rollouts(cluster),
  'network policies': () => networkPolicies(cluster),
  services: () => services(cluster),
  team: () => team(cluster),
  workloads: () => workloads(cluster),
});
concurrently('containers', {
  pods: () => podFeatures(cluster),
  logs: () => logs(cluster),
  'add-ons': () => addOns(cluster),
  stacks: () => stacks(cluster),
  'a stack from several machines': () => stackCheckouts(cluster),
  'a stack with images from a registry': () => stackImages(cluster),
  'stacks of a team': () => teamStacks(cluster),
  streams: () => streams(cluster),
});
describe('ingress', () => ingress(cluster));
describe('volumes', () => volumes(cluster));
describe('database', () => database(cluster));
describe('kubectl', () => kubectlCommands(cluster));
describe('invalid API requests', () => rejections(cluster));
describe('deletion', () => removal(cluster));
describe('loss of nodes', () => nodeLoss(cluster));
describe('without kubectl', () => berthCommand(cluster));
describe('joining', () => joining(cluster, () => shortLivedToken));
describe('loss of each data center', () => dataCenterLoss(cluster));
describe('npm run down', () => npmRunDown(cluster));
