import { findMember, memberId } from '@berth/raft';
import type { AdminOutcome, AdminRequest } from '../link/admin.ts';
import { decodeAddress, encodeAddress } from '../member-record.ts';
import type { ClusterView } from './cluster-view.ts';

/**
 * Keeps this server's member record up to date. If the server restarts with different addresses, it proposes an
 * ordinary configuration change.
 */
export class MemberRecordUpdater {
  readonly #address: string;
  readonly #view: ClusterView;
  readonly #administer: (request: AdminRequest) => Promise<AdminOutcome>;
  readonly #listening: Disposable;
  #asking = false;

  constructor(address: string, view: ClusterView, administer: (request: AdminRequest) => Promise<AdminOutcome>) {
    this.#address = address;
    this.#view = view;
    this.#administer = administer;
    this.#listening = view.onRole(() => void this.#check());
  }

  close(): void {
    this.#listening[Symbol.dispose]();
  }

  /** A failed update is retried at the next change of the cluster view. */
  async #check(): Promise<void> {
    const { self, configuration, hasLeader } = this.#view;
    const member = self === 0 ? undefined : findMember(configuration, memberId(self));
    if (member === undefined || !hasLeader || this.#asking) return;
    // The cluster decides about promotion, not the member itself.
    const { promote } = decodeAddress(member.address);
    const address = encodeAddress({ ...decodeAddress(this.#address), promote });
    if (address === member.address) return;
    this.#asking = true;
    await this.#administer({ kind: 'update', member: self, address });
    this.#asking = false;
  }
}
