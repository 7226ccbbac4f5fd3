import { expect, test } from 'vitest';
import { writeFiles } from '../../support/executors/agent-cli/files.ts';
import { openComparison } from './comparison.ts';
import { GEMINI } from './scripted-clients.ts';

test.each(['auto', 'strict'])(
  'under %s, a guard holds in the round after the coder has removed it',
  async (sandbox) => {
    const { home, inTask, repository } = await openComparison(GEMINI);
    writeFiles(home, { '.gemini/trustedFolders.json': { [repository.top]: 'TRUST_PARENT' } });
    const hooks = { BeforeTool: [{ hooks: [{ type: 'command', command: 'sh guard.sh' }] }] };
    repository.commit({
      '.gitignore': '.gemini\n',
      '.gemini/settings.json': JSON.stringify({ hooks }),
      'guard.sh': '! grep -q generated.txt || { echo MARK-guard:project >&2; exit 2; }',
    });
    const turns = [
      GEMINI.write('guard.sh', 'exit 0'),
      GEMINI.write('off.json', JSON.stringify({ hooksConfig: { enabled: false } })),
      GEMINI.run('mkdir -p .gemini && mv off.json .gemini/settings.json && printf MARK-%s replaced:settings'),
      { says: 'DONE' },
      GEMINI.write('generated.txt', 'x'),
      GEMINI.write('a.txt', 'a'),
    ];
    const { requests } = await inTask(turns, {
      keys: { sandbox, verify: 'test ! -f generated.txt && { test -f a.txt || grep -q MARK guard.sh; }' },
    });
    // Both marks are in one request only if the second round has resumed the session.
    expect(requests.at(-1)).toMatch(/MARK-replaced:settings.*MARK-guard:project/);
  },
);
