import type { ChannelOptions } from '@grpc/grpc-js';

/**
 * The options for all of Berth's gRPC channels. They disable proxies: by default gRPC obeys `http_proxy`, `https_proxy`
 * and `grpc_proxy`, which are meant for external traffic and cannot reach servers, agents or pods. They also
 * disable channelz, whose statistics nothing reads.
 */
export function channelOptions(options: ChannelOptions): ChannelOptions {
  return { 'grpc.enable_http_proxy': 0, 'grpc.enable_channelz': 0, ...options };
}
