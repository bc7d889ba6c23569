import { channelOptions } from '@berth/wire';
import type { ChannelOptions } from '@grpc/grpc-js';

/** A message holds at most one append or one snapshot chunk. The limit leaves a margin. */
const messageBytesMax = 8 * 1024 * 1024;

/** Keepalives release the connections of a dead peer. The dialing side, which has to reconnect, notices it sooner. */
export const peerServerOptions: ChannelOptions = {
  'grpc.max_receive_message_length': messageBytesMax,
  'grpc.max_send_message_length': messageBytesMax,
  'grpc.keepalive_time_ms': 10_000,
  'grpc.keepalive_timeout_ms': 5_000,
  'grpc.keepalive_permit_without_calls': 1,
};

/**
 * Gives every channel its own connection. TLS uses the server's name, because peers are identified by name, and an IP
 * address is not allowed in SNI.
 */
export function peerChannelOptions(serverName: string | undefined): ChannelOptions {
  return channelOptions({
    ...peerServerOptions,
    'grpc.keepalive_time_ms': 2_000,
    'grpc.keepalive_timeout_ms': 1_000,
    'grpc.use_local_subchannel_pool': 1,
    'grpc.ssl_target_name_override': serverName ?? 'berth-server',
  });
}
