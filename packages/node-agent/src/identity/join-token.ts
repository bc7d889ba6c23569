/** `berth1.<role>.<id>.<secret>.<ca-hash>`, see proto/join-protocol.md. */
export interface JoinToken {
  readonly role: 'server' | 'agent';
  /** The token's public ID. */
  readonly id: string;
  /** SHA-256 of the cluster's CA certificate in DER, 64 hexadecimal digits. */
  readonly caHash: string;
}

const shape = /^berth1\.(server|agent)\.([a-z0-9]{10})\.[0-9a-f]{32}\.([0-9a-f]{64})$/;

/** Returns undefined if the text is not a join token. */
export function parseJoinToken(text: string): JoinToken | undefined {
  const parts = shape.exec(text.trim());
  if (parts === null) return undefined;
  return { role: parts[1] === 'server' ? 'server' : 'agent', id: parts[2] ?? '', caHash: parts[3] ?? '' };
}
