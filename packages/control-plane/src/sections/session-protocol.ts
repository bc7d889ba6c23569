import type { agentV1 } from '@berth/wire';
import type { World } from '@berth/world';
import type { WindowShare } from './send-window.ts';
import type { DueSection, SessionSections } from './session-sections.ts';

export type Message = NonNullable<agentV1.ServerMessage['message']>;
export type AgentPayload = NonNullable<agentV1.AgentMessage['message']>;
export type Outgoing = Message | { readonly $case: 'sections'; readonly value: readonly DueSection[] };

export interface ProtocolContext {
  readonly hello: agentV1.Hello;
  readonly sections: SessionSections;
  readonly window: WindowShare;
  readonly world: World;
  heartbeatFactor(): number;
  /** Called when the agent has its first state, as far as the server can tell. */
  onSynced(): void;
}
