import { type EndpointGroup, json, type Parameter } from './endpoint.ts';

const ofUsers = { callers: { kind: 'users' }, stability: 'stable' } as const;
const administered = { callers: { kind: 'path' }, stability: 'stable' } as const;

const at: Parameter = { description: 'Reads the state at this revision or time.' };
const limit = (byDefault: number): Parameter => ({
  description: 'The largest number of items.',
  schema: { type: 'integer', minimum: 1, maximum: 500, default: byDefault },
});
const freshness: Readonly<Record<string, Parameter>> = {
  consistency: {
    description: 'The [read consistency](api.md#read-consistency).',
    schema: { type: 'string', enum: ['linearizable', 'bounded', 'stale'], default: 'linearizable' },
  },
  minRevision: { description: 'Waits until the server has this revision.', schema: { type: 'integer', minimum: 0 } },
};

const endedRuns = {
  method: 'GET',
  callers: { kind: 'objects', permission: '`get` on `pods/log`' },
  stability: 'internal',
  parameters: {
    namespace: { description: 'The namespace of the pods.' },
    owner: { description: 'The workload of the pods, such as `CronJob/report`.' },
    labelSelector: { description: 'Selects the pods by their labels.' },
    sinceSeconds: { description: 'Leaves out the runs that ended earlier.', schema: { type: 'integer', minimum: 1 } },
    limit: { description: 'The largest number of items.', schema: { type: 'integer', minimum: 1, maximum: 2000 } },
  },
  response: json(),
} as const;

export const objectEndpoints: EndpointGroup = {
  title: 'History, search and export',
  endpoints: [
    {
      ...ofUsers,
      id: 'listChanges',
      method: 'GET',
      path: '/history',
      summary: 'Returns the [history](api.md#history-api) of all objects that the user may list.',
      parameters: {
        namespace: { description: 'Returns only the changes in this namespace.' },
        kinds: { description: 'Returns only the changes of these resources, such as `pods,deployments.apps`.' },
        by: { description: '`user` returns only the changes that users made.' },
        since: { description: 'The revision or time at which the result begins.' },
        until: { description: 'The revision or time at which the result ends.' },
        before: { description: 'The field `before` of the previous response, to get the next changes.' },
        limit: limit(50),
        ...freshness,
      },
      response: json('ChangeList'),
    },
    {
      ...ofUsers,
      id: 'search',
      method: 'GET',
      path: '/search',
      summary: '[Finds objects](api.md#search) by name or owner, among those that the user may list.',
      parameters: {
        q: { description: 'The words to find. Give either `q` or `owner`.' },
        owner: { description: 'The UID of the owner.' },
        namespace: { description: 'With `q`, the namespace to prefer. With `owner`, the namespace to search.' },
        at,
        limit: limit(20),
      },
      response: json('SearchResult'),
    },
    {
      ...ofUsers,
      id: 'exportObjects',
      method: 'GET',
      path: '/export',
      summary:
        "Streams one revision of the objects for the user's [fork](plan-and-fork.md#permissions-and-isolation), as JSON lines.",
      parameters: {
        at,
        withSecrets: { description: 'The namespaces whose Secrets keep their values, separated by commas.' },
      },
      response: { mediaType: 'application/x-ndjson' },
      failures: { 429: 'The server is busy with other exports.' },
    },
    {
      id: 'restoreDeletedVolume',
      method: 'POST',
      path: '/deleted-volumes/{namespace}/{name}',
      summary:
        'Finds the data of a [deleted claim](../operations/deleted-volumes.md), or gives it to the present claim.',
      callers: { kind: 'objects', permission: '`update` on the claim' },
      stability: 'internal',
      onlyOn: 'real',
      parameters: {
        namespace: { description: 'The namespace of the claim.' },
        name: { description: 'The name of the claim.' },
        at: { description: 'A revision or time at which the deleted claim existed.', isRequired: true },
        action: { description: '`inspect` or `attach`.', isRequired: true },
      },
      response: json(),
    },
    {
      id: 'importVolume',
      method: 'PUT',
      path: '/volume-archives/{namespace}/{name}',
      summary: 'Sends the tar archive of an [import](volume-import.md) to the node of a claim.',
      callers: { kind: 'objects', permission: '`create` on pods' },
      stability: 'internal',
      onlyOn: 'real',
      parameters: {
        namespace: { description: 'The namespace of the claim.' },
        name: { description: 'The name of the claim.' },
        restore: { description: 'The Restore that waits for the archive.', isRequired: true },
      },
      status: 204,
      request: { mediaType: 'application/octet-stream' },
    },
    {
      id: 'exportVolume',
      method: 'GET',
      path: '/volume-archives/{namespace}/{name}',
      summary: 'Returns a consistent capture of a claim as a tar archive.',
      callers: { kind: 'objects', permission: '`create` on pods' },
      stability: 'internal',
      onlyOn: 'real',
      parameters: {
        namespace: { description: 'The namespace of the claim.' },
        name: { description: 'The name of the claim.' },
        nested: { description: 'With `true`, the files are in the directory `volume`.' },
      },
      response: { mediaType: 'application/octet-stream' },
    },
    {
      ...endedRuns,
      id: 'listEndedRuns',
      path: '/logs/{namespace}',
      summary: 'Lists the ended container runs whose [logs](logging.md#logs-of-deleted-pods) the nodes have.',
    },
    {
      ...endedRuns,
      id: 'listEndedRunsOfPod',
      path: '/logs/{namespace}/{name}',
      summary: 'Lists the ended container runs of the pods with one name.',
      parameters: { ...endedRuns.parameters, name: { description: 'The name of the pod.' } },
    },
  ],
};

const count = (description: string, byDefault: number): Parameter => ({
  description,
  schema: { type: 'integer', minimum: 0, default: byDefault },
});
const pod: Readonly<Record<string, Parameter>> = {
  namespace: { description: 'The namespace of the pod.' },
  name: { description: 'The name of the pod.' },
};
const unknownPod = 'The pod is unknown.';

export const placementEndpoints: EndpointGroup = {
  title: 'Scheduling',
  endpoints: [
    {
      id: 'explainPod',
      method: 'GET',
      path: '/explain/{namespace}/{name}',
      summary: 'Returns the result of every [scheduling rule](scheduler.md) on each node, with verified suggestions.',
      callers: { kind: 'objects', permission: '`get` on the pod' },
      stability: 'stable',
      parameters: { ...pod, nodes: count('The largest number of nodes to report in detail.', 20) },
      response: json('PlacementExplanation'),
      failures: { 404: unknownPod },
    },
    {
      ...administered,
      id: 'getHeadroom',
      method: 'GET',
      path: '/headroom/{namespace}/{name}',
      summary: 'Counts how many more such pods fit.',
      parameters: {
        ...pod,
        replicas: count('The count stops at this number.', 1000),
        copies: { description: 'The older name of `replicas`.', schema: { type: 'integer', minimum: 0 } },
      },
      response: json('Headroom'),
      failures: { 404: unknownPod },
    },
    {
      ...administered,
      id: 'getNodeLoss',
      method: 'GET',
      path: '/node-loss/{names}',
      summary: 'Lists the pods that could not be rescheduled if these nodes failed.',
      parameters: { names: { description: 'The names of the nodes, separated by commas.' } },
      response: json('NodeLoss'),
    },
    {
      id: 'listStackSurvival',
      method: 'GET',
      path: '/survival/{namespace}',
      summary: 'States [what happens to each stack](stack-protection.md#what-a-stack-survives) if one machine is lost.',
      callers: { kind: 'objects', permission: '`list` on `pods` and `persistentvolumeclaims`' },
      stability: 'stable',
      parameters: {
        namespace: { description: 'The namespace of the stacks.' },
        stack: { description: 'Selects one stack.' },
      },
      response: json('StackSurvivalList'),
    },
    {
      id: 'getStackArchive',
      method: 'GET',
      path: '/archives/{namespace}',
      summary: 'States [how far back](point-in-time-recovery.md) the volumes of stacks can go.',
      callers: { kind: 'objects', permission: '`list` on `pods` and `persistentvolumeclaims`' },
      stability: 'internal',
      parameters: {
        namespace: { description: 'The namespace of the stacks.' },
        stack: { description: 'Selects one stack.' },
      },
      response: json(),
    },
    {
      ...administered,
      id: 'getRebalancing',
      method: 'GET',
      path: '/rebalance',
      summary: 'Lists the pods that would be better placed elsewhere.',
      parameters: {
        moves: count('The largest number of moves.', 10),
        gain: count('The least gain of a move, in points of the score.', 100),
        pack: {
          description: 'Also packs the nodes whose pods request less than this percentage.',
          schema: { type: 'integer', minimum: 0, maximum: 100, default: 0 },
        },
        evictable: {
          description: '`true` considers only the pods that [rebalancing](rebalancing.md) evicts.',
          schema: { type: 'boolean' },
        },
      },
      response: json('Rebalancing'),
    },
  ],
};

const simulation = { ...administered, path: '/simulation', onlyOn: 'simulated' } as const;

export const planEndpoints: EndpointGroup = {
  title: 'Plans and simulation',
  endpoints: [
    {
      id: 'runPlan',
      method: 'POST',
      path: '/plan',
      summary: "Runs a [plan](plan-and-fork.md) on the user's export, and returns the result of `berth plan -o json`.",
      callers: { kind: 'path', defaultRole: 'berth:planner' },
      stability: 'stable',
      parameters: { at },
      request: json('PlanRequest'),
      response: json('PlanResult'),
      failures: { 429: 'Another plan is running.', 501: 'The server was not started by the `berth` command.' },
    },
    {
      ...simulation,
      id: 'getSimulation',
      method: 'GET',
      summary: 'Returns the virtual time, the hosts and the cut links.',
      response: json('SimulationStatus'),
    },
    {
      ...simulation,
      id: 'controlSimulation',
      method: 'POST',
      summary: 'Switches a host on or off, cuts or restores a link, advances the time, or stops the simulation.',
      stability: 'internal',
      request: json(),
      response: json('SimulationStatus'),
    },
  ],
};
