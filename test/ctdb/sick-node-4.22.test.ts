// A node that cannot use etcd lets the recoveries succeed, and no file is granted twice when a node is lost then.
import { asJoined, sickScenes } from './support/sickness.ts';
import { stage } from './support/stage.ts';

stage('a sick node on CTDB 4.22', () => asJoined({ release: 'trixie' }), sickScenes);
