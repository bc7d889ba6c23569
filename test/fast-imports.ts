import { speedUpImports } from '@berth/world';

speedUpImports();
