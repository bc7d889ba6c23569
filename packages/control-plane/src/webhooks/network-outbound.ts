import type { Outbound } from '../http/outbound-port.ts';
import type { OpenStream } from '../http/stream-port.ts';
import { connectToTarget } from '../streams/proxy/target-connection.ts';
import { connectToUrl } from './outgoing-tls.ts';

/** The outbound port of a real server. */
export function networkOutbound(openStream: OpenStream): Outbound {
  return { connectToUrl, connectToTarget: (target, signal) => connectToTarget(openStream, target, signal) };
}
