export { sameValue } from '@berth/api';
