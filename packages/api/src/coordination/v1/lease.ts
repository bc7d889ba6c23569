import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { filled } from '../../schema/field.ts';
import { int32, microTime, nested, text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

export interface LeaseSpec {
  readonly holderIdentity?: string;
  readonly leaseDurationSeconds?: number;
  readonly acquireTime?: string;
  readonly renewTime?: string;
  readonly leaseTransitions?: number;
  readonly strategy?: string;
  readonly preferredHolder?: string;
}

const leaseSpec: Message<LeaseSpec> = message({
  name: 'coordination.v1.LeaseSpec',
  description: 'The holder and duration of a Lease.',
  fields: {
    holderIdentity: text(1, 'The identity of the current holder.', { keepZero: true }),
    leaseDurationSeconds: int32(2, 'Seconds after renewTime at which the lease expires.', { keepZero: true, min: 1 }),
    acquireTime: microTime(3, 'The time at which the lease was acquired.'),
    renewTime: microTime(4, 'The time at which the lease was last renewed.'),
    leaseTransitions: int32(5, 'The number of times that the holder has changed.', { keepZero: true, min: 0 }),
    strategy: text(6, 'The strategy for coordinated leader election.', {
      keepZero: true,
      unsupported: 'coordinated leader election is not served by Berth yet',
    }),
    preferredHolder: text(7, 'The candidate that should take over the lease.', {
      keepZero: true,
      unsupported: 'coordinated leader election is not served by Berth yet',
    }),
  },
});

export interface Lease extends ApiObject {
  readonly spec: LeaseSpec;
}

const leaseMessage: Message<Lease> = message({
  name: 'coordination.v1.Lease',
  description: 'A time-limited lock, used for leader election and node heartbeats.',
  fields: {
    ...apiObjectFields,
    spec: filled(nested(2, 'The holder and duration of the lease.', leaseSpec)),
  },
});

export const lease: Kind<Lease> = kind({
  group: 'coordination.k8s.io',
  version: 'v1',
  kind: 'Lease',
  plural: 'leases',
  singular: 'lease',
  namespaced: true,
  message: leaseMessage,
  verbs: allVerbs,
  subresources: [],
  createdByUpdate: true,
  nameError: checkDnsSubdomain,
  columns: [
    nameColumn,
    textColumn('Holder', 'The identity of the current holder.', ({ spec }) => spec.holderIdentity ?? ''),
    ageColumn,
  ],
});
