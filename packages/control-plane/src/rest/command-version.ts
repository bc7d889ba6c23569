import { badRequest } from '@berth/api';
import { releaseVersion, versionHeader, versionRefusal } from '@berth/api/basics';
import type { onRequestHookHandler } from 'fastify';

/** Refuses a command that is too old. Other clients, such as kubectl, state no version. */
export const checkCommandVersion: onRequestHookHandler = ({ headers }, reply, done) => {
  const version = headers[versionHeader]?.toString();
  if (version === undefined) return done();
  void reply.header(versionHeader, releaseVersion);
  const refusal = versionRefusal('this command', version);
  done(refusal === undefined ? undefined : badRequest(refusal));
};
