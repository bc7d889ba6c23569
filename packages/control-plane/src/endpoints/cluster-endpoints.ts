import { type EndpointGroup, json, type Parameter } from './endpoint.ts';

const administered = { callers: { kind: 'path' }, stability: 'stable', onlyOn: 'real' } as const;
const usesEtcd = 'The cluster stores its state in etcd.';

export const clusterEndpoints: EndpointGroup = {
  title: 'Cluster',
  endpoints: [
    {
      id: 'getOpenApiDocument',
      method: 'GET',
      path: '/openapi.json',
      summary: 'Returns the OpenAPI document of these endpoints.',
      callers: { kind: 'users' },
      stability: 'stable',
      response: json(),
    },
    {
      id: 'getHealth',
      method: 'GET',
      path: '/health',
      summary: 'Returns the [health model](health.md) of the objects that the user may list.',
      callers: { kind: 'users' },
      stability: 'stable',
      parameters: { namespace: { description: 'Considers only this namespace, and the cluster-scoped objects.' } },
      response: json('HealthResponse'),
    },
    {
      id: 'listServers',
      method: 'GET',
      path: '/servers',
      summary: 'Lists the servers with their zones and roles. Works without a quorum.',
      callers: { kind: 'path' },
      stability: 'stable',
      response: json('ServerList'),
    },
    {
      ...administered,
      id: 'listMembers',
      method: 'GET',
      path: '/members',
      summary: "Lists the members and the extent of this server's log. Works without a quorum.",
      response: json('MemberList'),
      failures: { 501: usesEtcd },
    },
    {
      ...administered,
      id: 'changeMember',
      method: 'POST',
      path: '/members/{name}/{action}',
      summary: 'Promotes, demotes or removes a member, or transfers the leadership to it.',
      parameters: {
        name: { description: 'The name or the ID of the member.' },
        action: {
          description: 'What to do with the member.',
          schema: { type: 'string', enum: ['promote', 'demote', 'remove', 'transfer'] },
        },
      },
      response: json('Status'),
      failures: {
        404: 'The member or the action is unknown.',
        409: 'The quorum would be lost, or the change is not possible for another reason.',
        501: 'The cluster stores its state in etcd, and the action is not `remove`.',
      },
    },
    {
      ...administered,
      id: 'removeNode',
      method: 'POST',
      path: '/nodes/{name}/remove',
      summary: 'Revokes a node, deletes its object, and lets its volumes fail over.',
      parameters: { name: { description: 'The name of the node.' } },
      response: json('Status'),
      failures: { 404: 'The node is unknown.' },
    },
    {
      ...administered,
      id: 'getSnapshot',
      method: 'GET',
      path: '/snapshot',
      summary: 'Streams a [snapshot](cluster-snapshots.md).',
      parameters: {
        consistency: {
          description: "`local` uses this server's state, and works without a quorum.",
          schema: { type: 'string', enum: ['linearizable', 'local'], default: 'linearizable' },
        },
      },
      response: { mediaType: 'application/octet-stream' },
      failures: { 501: usesEtcd },
    },
    {
      ...administered,
      id: 'testNotifications',
      method: 'POST',
      path: '/notifications/test',
      summary: 'Sends a test [notification](notifications.md), and calls the heartbeat URL.',
      stability: 'internal',
      response: json('Status'),
      failures: { 400: 'The settings are invalid, or a call failed.', 404: 'No URL is set.' },
    },
    {
      ...administered,
      id: 'checkBackupTarget',
      method: 'POST',
      path: '/backup-target',
      summary: 'Opens or creates the repository of a backup target, and tries it on the nodes that have volumes.',
      stability: 'internal',
      request: json(),
      response: json(),
    },
  ],
};

const digest: Parameter = { description: 'The SHA-256 digest of the package, in hexadecimal digits.' };

export const upgradeEndpoints: EndpointGroup = {
  title: 'Upgrades and reboots',
  endpoints: [
    {
      ...administered,
      id: 'getUpgrade',
      method: 'GET',
      path: '/upgrade',
      summary:
        'Returns the version of each machine, and the progress of the [upgrade](../operations/upgrade.md) and of reboots.',
      response: json('UpgradeStatus'),
    },
    {
      ...administered,
      id: 'cancelUpgrade',
      method: 'POST',
      path: '/upgrade/cancel',
      summary: 'Stops the upgrade and the reboots. A machine that is already restarting finishes.',
      response: json('UpgradeState'),
    },
    {
      ...administered,
      id: 'finalizeUpgrade',
      method: 'POST',
      path: '/upgrade/finalize',
      summary: 'Raises the cluster version to the highest that all machines support.',
      response: json('UpgradeState'),
      failures: { 409: 'The cluster cannot be finalized yet. The message lists the reasons.' },
    },
    {
      ...administered,
      id: 'rebootNodes',
      method: 'POST',
      path: '/upgrade/reboot',
      summary: 'Queues nodes for a reboot.',
      request: json('RebootRequest'),
      response: json('UpgradeState'),
      failures: { 404: 'A node is unknown.', 409: 'The agent of a node is not connected or cannot reboot it.' },
    },
    {
      ...administered,
      id: 'planUpgrade',
      method: 'POST',
      path: '/upgrade/plan',
      summary: 'Returns the waves and the findings of an upgrade to a build.',
      stability: 'internal',
      request: json(),
      response: json(),
    },
    {
      ...administered,
      id: 'uploadPackage',
      method: 'PUT',
      path: '/upgrade/packages/{digest}',
      summary: 'Stores a package on this server.',
      stability: 'internal',
      parameters: { digest },
      request: { mediaType: 'application/octet-stream' },
      response: json(),
    },
    {
      ...administered,
      id: 'applyUpgrade',
      method: 'POST',
      path: '/upgrade/apply',
      summary: 'Starts the upgrade to a stored package.',
      stability: 'internal',
      request: json(),
      response: json(),
      failures: { 409: 'A finding of the plan blocks the upgrade.' },
    },
    {
      ...administered,
      id: 'downloadPackage',
      method: 'GET',
      path: '/upgrade/packages/{digest}',
      summary: 'Streams a stored package.',
      callers: { kind: 'machines', of: ['servers', 'nodes'] },
      stability: 'internal',
      parameters: { digest },
      response: { mediaType: 'application/octet-stream' },
      failures: { 404: 'This server does not have the package.' },
    },
  ],
};

const ofAgents = { callers: { kind: 'machines', of: ['nodes'] }, stability: 'internal', onlyOn: 'real' } as const;
const task: Parameter = { description: 'The ID of the task.' };

export const agentEndpoints: EndpointGroup = {
  title: 'Requests of agents',
  endpoints: [
    {
      ...ofAgents,
      id: 'connectStream',
      method: 'GET',
      path: '/streams/{id}',
      summary: 'Connects an agent to a client that waits for a stream. Needs `Upgrade: berth-stream`.',
      parameters: { id: { description: 'The ID that the server sent to the agent.' } },
      status: 101,
      failures: { 404: 'No client waits for this stream.' },
    },
    {
      ...ofAgents,
      id: 'getNodeTask',
      method: 'GET',
      path: '/node-tasks/{task}',
      summary: 'Returns a backup or restore task with its credentials.',
      parameters: { task },
      response: json(),
      failures: { 409: 'The task is not assigned to this node now.' },
    },
    {
      ...ofAgents,
      id: 'connectVolumeCopy',
      method: 'GET',
      path: '/volume-copies/{volume}/{task}',
      summary: 'Connects the node that copies a volume to the node that has it. Needs `Upgrade: berth-stream`.',
      parameters: {
        volume: { description: 'The name of the PersistentVolume.' },
        task,
        pause: { description: '`true` pauses the pods of the volume, if the task allows it.' },
        capture: { description: 'Reads a capture: `more` if the node will read it again, and otherwise `last`.' },
      },
      status: 101,
      failures: { 403: 'The node has no current task to copy this volume.' },
    },
  ],
};
