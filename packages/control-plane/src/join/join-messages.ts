import { unstatedJoinVersion } from '@berth/api';
// The message bodies of proto/join-protocol.md, and parsers for the requests.

import type { ServerEntry } from '@berth/api';
import type { KeyRingFile } from '../secrets/key-ring.ts';

export interface ServerAddresses {
  /** `host:port` each. */
  readonly apiAddress: string;
  readonly gatewayAddress: string;
  readonly peerAddress: string;
  /** The UUID of the store directory. A server whose directory was emptied is a new member. */
  readonly directoryId: string;
  /** DNS names and addresses under which clients reach this server. */
  readonly alternativeNames: readonly string[];
}

export interface JoinRequest {
  readonly token: string;
  readonly name: string;
  readonly certificateRequest: string;
  /** Set only by a machine that joins as a server. */
  readonly server?: ServerAddresses;
  /** The version of a server. */
  readonly version?: string | undefined;
  /** The highest cluster version that a server supports. Absent means 1. */
  readonly clusterVersionMax?: number;
}

export type { ServerEntry };

/** A server's membership in the Raft group. */
export interface Membership {
  readonly memberId: number;
  readonly groupId: string;
}

/** Fixed when the cluster is created. */
export interface ClusterSettings {
  readonly podCidr: string;
  readonly serviceCidr: string;
  readonly clusterDomain: string;
}

export interface RenewResponse {
  readonly certificate: string;
  readonly caCertificate: string;
  readonly servers: readonly ServerEntry[];
}

export interface JoinResponse extends RenewResponse {
  readonly clusterId: string;
  readonly settings: ClusterSettings;
  readonly server?: {
    readonly caKey: string;
    /** Absent in the responses of earlier versions. */
    readonly secretKeys?: KeyRingFile;
    /** Absent if the store is etcd. */
    readonly membership?: Membership;
    readonly peers: readonly { readonly name: string; readonly peerAddress: string }[];
  };
}

/** A parsed body or an error message. */
export type Parsed<T> = { readonly value: T } | { readonly error: string };

const alternativeNamesMax = 32;

export function parseJoinRequest(body: unknown): Parsed<JoinRequest> {
  const fields = record(body);
  if (fields === undefined) return { error: 'the body must be a JSON object' };
  const { token, name, certificateRequest } = fields;
  if (typeof token !== 'string') return missing('token');
  if (typeof name !== 'string') return missing('name');
  if (typeof certificateRequest !== 'string') return missing('certificateRequest');
  if (fields['server'] === undefined) return { value: { token, name, certificateRequest } };
  const server = parseServerAddresses(fields['server']);
  if ('error' in server) return server;
  const version = typeof fields['version'] === 'string' ? fields['version'] : unstatedJoinVersion(fields);
  const { clusterVersionMax } = fields;
  const versions = typeof clusterVersionMax === 'number' ? { clusterVersionMax } : {};
  return { value: { token, name, certificateRequest, server: server.value, version, ...versions } };
}

export function parseRenewRequest(body: unknown): Parsed<string> {
  const certificateRequest = record(body)?.['certificateRequest'];
  return typeof certificateRequest === 'string' ? { value: certificateRequest } : missing('certificateRequest');
}

function parseServerAddresses(body: unknown): Parsed<ServerAddresses> {
  const fields = record(body);
  if (fields === undefined) return { error: 'server: must be an object' };
  const { apiAddress, gatewayAddress, peerAddress } = fields;
  if (!isAddress(apiAddress)) return addressError('apiAddress', apiAddress);
  if (!isAddress(gatewayAddress)) return addressError('gatewayAddress', gatewayAddress);
  if (!isAddress(peerAddress)) return addressError('peerAddress', peerAddress);
  const directoryId = fields['directoryId'];
  if (typeof directoryId !== 'string' || !uuidPattern.test(directoryId))
    return { error: `server.directoryId: must be a UUID, got ${JSON.stringify(directoryId)}` };
  const alternativeNames = fields['alternativeNames'] ?? [];
  if (!isNameList(alternativeNames))
    return { error: `server.alternativeNames: must be at most ${alternativeNamesMax} host names or addresses` };
  return { value: { apiAddress, gatewayAddress, peerAddress, directoryId, alternativeNames } };
}

const uuidPattern = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;
const addressPattern = /^(\[[0-9a-fA-F:]+\]|[A-Za-z0-9._-]{1,253}):([0-9]{1,5})$/;

function isAddress(value: unknown): value is string {
  const port = typeof value === 'string' ? addressPattern.exec(value)?.[2] : undefined;
  return port !== undefined && Number(port) > 0 && Number(port) <= 65_535;
}

function addressError(field: string, found: unknown): { readonly error: string } {
  return { error: `server.${field}: must look like "10.0.0.1:6443", got ${JSON.stringify(found)}` };
}

function isNameList(value: unknown): value is readonly string[] {
  return (
    Array.isArray(value) &&
    value.length <= alternativeNamesMax &&
    value.every((name) => typeof name === 'string' && /^[A-Za-z0-9.:*_-]{1,253}$/.test(name))
  );
}

function missing(field: string): { readonly error: string } {
  return { error: `${field}: must be a string` };
}

function record(value: unknown): Readonly<Record<string, unknown>> | undefined {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
    ? (value as Readonly<Record<string, unknown>>)
    : undefined;
}
