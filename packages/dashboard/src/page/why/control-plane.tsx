import type { ServerHealth } from '@berth/api/health';
import type { ReactElement } from 'react';
import { useApiQuery } from '../cluster/use-api-query.ts';
import type { Health } from '../model/health.ts';
import { isForbidden, type Known, unlessStale } from '../model/known.ts';
import { ConditionText } from '../shell/mark.tsx';
import { FailureNote, WhenKnown } from '../shell/when-known.tsx';
import { Wide } from '../shell/wide.tsx';
import '../style/why.css';

/** The response of `GET /berth/v1/servers`, which works without a quorum. */
interface ServerList {
  readonly servedBy: string;
  /** Empty if there is no leader. */
  readonly leader: string;
  readonly reason?: string;
  readonly revision: number;
  readonly items: readonly {
    readonly name: string;
    readonly role: string;
    readonly zone?: string;
    readonly version?: string;
    readonly apiAddress: string;
  }[];
}

/** The replication progress of each member, as known to the leader. */
interface MemberList {
  readonly log?: { readonly lastIndex: number };
  readonly items: readonly { readonly name: string; readonly matchIndex?: number }[];
}

const everyMs = 3_000;
/** The number of entries that a healthy follower may lag behind. */
const lagMax = 1_000;

/** Shows the servers, the leader and whether writes are possible. Hidden from users who may not list the servers. */
export function ControlPlane({ servers }: { readonly servers: Known<readonly ServerHealth[]> }): ReactElement | null {
  const list = unlessStale(useApiQuery<ServerList>('/berth/v1/servers', { everyMs }));
  const members = unlessStale(
    useApiQuery<MemberList>(list.state === 'known' ? '/berth/v1/members' : undefined, { everyMs }),
  );
  const { items: progress, log } = members.state === 'known' ? members.value : {};
  const lastIndex = log?.lastIndex;
  const matches = new Map(progress?.map(({ matchIndex, name }) => [name, matchIndex]));
  // A simulated cluster has no log, and few users may read its progress.
  const hasProgress = members.state !== 'unknown' || (members.cause === 'failed' && members.httpCode !== 404);
  const stateOf = (name: string, leader: string): { readonly health: Health; readonly label: string } => {
    if (name === leader) return { health: 'good', label: 'Leader' };
    const { ready, role } = (servers.state === 'known' && servers.value.find((server) => server.name === name)) || {};
    if (ready === undefined) return { health: 'unknown', label: 'Unknown' };
    if (ready === false) return { health: 'bad', label: 'Not ready' };
    const label = role === 'learner' ? 'Learner' : 'Follower';
    const match = matches.get(name);
    const lag = match === undefined || lastIndex === undefined ? 0 : lastIndex - match;
    return lag > lagMax
      ? { health: 'bad', label: `${label}, ${lag.toLocaleString('en')} entries behind` }
      : { health: 'good', label };
  };
  if (isForbidden(list)) return null;
  return (
    <section className="control-plane" aria-labelledby="servers-title">
      <h2 id="servers-title">Control plane</h2>
      {hasProgress && <FailureNote data={members} what="the progress of replication" />}
      <WhenKnown data={list} what="the servers">
        {(value) => (
          <>
            <p>
              {value.leader === ''
                ? `There is no leader, so writes are not possible: ${value.reason ?? 'an election is in progress'}.`
                : `${value.leader} is the leader. You are connected to ${value.servedBy}, at revision ${value.revision.toLocaleString('en')}.`}
            </p>
            <Wide>
              <table>
                <thead>
                  <tr>
                    <th scope="col">Server</th>
                    <th scope="col">State</th>
                    <th scope="col">Zone</th>
                    <th scope="col">Address</th>
                    <th scope="col">Version</th>
                  </tr>
                </thead>
                <tbody>
                  {value.items.map(({ apiAddress, name, version, zone }) => (
                    <tr key={name}>
                      <td className="name">{name}</td>
                      <td>
                        <ConditionText {...stateOf(name, value.leader)} />
                      </td>
                      <td>{zone}</td>
                      <td className="name">{apiAddress}</td>
                      <td>{version}</td>
                    </tr>
                  ))}
                </tbody>
              </table>
            </Wide>
          </>
        )}
      </WhenKnown>
    </section>
  );
}
