import type { ReactElement } from 'react';
import { useAnswer } from '../cluster/use-answer.ts';
import type { Health } from '../model/health.ts';
import { ConditionText } from '../shell/mark.tsx';
import { Wide } from '../shell/wide.tsx';

/** What `GET /berth/v1/servers` answers, also without a quorum. */
interface ServerList {
  readonly servedBy: string;
  /** Empty when nobody leads. */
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

/** How far each member has come, as the leader knows it. */
interface MemberList {
  readonly log?: { readonly lastIndex: number };
  readonly items: readonly { readonly name: string; readonly matchIndex?: number }[];
}

const everyMs = 3_000;
/** Entries that a member may lack while it keeps up. */
const lagMax = 1_000;

/** The servers, who leads them, and whether anything can be changed. Not shown to users who may not list the servers. */
export function ControlPlane(): ReactElement | null {
  const { isForbidden, problem, value } = useAnswer<ServerList>('/berth/v1/servers', { everyMs });
  const { value: members } = useAnswer<MemberList>(value === undefined ? undefined : '/berth/v1/members', { everyMs });
  const lastIndex = members?.log?.lastIndex;
  const matches = new Map(members?.items.map(({ matchIndex, name }) => [name, matchIndex]));
  const stateOf = (name: string): { readonly health: Health; readonly word: string } => {
    if (name === value?.leader) return { health: 'good', word: 'leads' };
    const match = matches.get(name);
    if (match === undefined || lastIndex === undefined)
      return { health: 'good', word: name === value?.servedBy ? 'answers' : 'member' };
    const lag = lastIndex - match;
    return lag > lagMax
      ? { health: 'bad', word: `${lag.toLocaleString('en')} entries behind` }
      : { health: 'good', word: 'keeps up' };
  };
  if (isForbidden === true) return null;
  return (
    <section className="control-plane" aria-labelledby="servers-title">
      <h2 id="servers-title">Control plane</h2>
      {value === undefined ? (
        <p>{problem ?? 'Asking…'}</p>
      ) : (
        <>
          <p>
            {value.leader === ''
              ? `No server leads, so nothing can be changed: ${value.reason ?? 'an election is under way'}.`
              : `${value.leader} leads. ${value.servedBy} answers you, at revision ${value.revision.toLocaleString('en')}.`}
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
                      <ConditionText {...stateOf(name)} />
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
    </section>
  );
}
