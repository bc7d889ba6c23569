export { connectTls } from './tls-connection.ts';
