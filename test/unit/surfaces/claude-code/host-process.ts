// A session's process as a process of its own, so that a test can kill it.
import { startInstance } from '#compose/instance.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import { SubagentHost } from '#swarm/hosting/subagent-host.ts';

const [state = '', sessionId = ''] = process.argv.slice(2);
const host = new SubagentHost({
  project: openProject({ dir: state, environment: {} }),
  sessionId,
  version: 'test',
  holders: [],
  start: startInstance,
  onTrouble: (error) => console.error(error),
});
host.open();
