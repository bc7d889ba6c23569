export { type LineNumber, type LoggedRequest, parseRequestLine } from './request-lines.ts';
export { requestLogDescriptor } from './request-log.ts';
