import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { MAIN, openProject } from '../../../support/process/harness.ts';

test('bash completes commands, options and file names, without its package for that', () => {
  const { folder, env, write } = openProject();
  const bin = join(folder, 'bin');
  mkdirSync(bin);
  writeFileSync(join(bin, 'raft-manager'), `#!/bin/sh\nexec ${process.execPath} ${MAIN} "$@"\n`, { mode: 0o755 });
  write('tasks.yaml', '');
  // "compgen -o default" would not tell: it is bash that falls back to file names, when nothing is suggested.
  const script = `
eval "$(raft-manager completion bash)"
press() { COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)) COMPREPLY=(); __raft_manager_complete; echo "\${COMPREPLY[*]}"; }
press raft-manager ta
press raft-manager task cl
press raft-manager run --res
press raft-manager run ta
complete -p raft-manager
`;
  const { stdout, stderr } = spawnSync('bash', ['--norc', '-c', script], {
    cwd: folder,
    env: { ...env, PATH: `${bin}:${env.PATH}` },
    encoding: 'utf8',
  });
  expect(stderr.replaceAll(/.*compopt: not currently executing completion function\n/g, '')).toBe('');
  expect(stdout.split('\n').map((line) => line.trim())).toEqual([
    'task',
    'claim',
    '--resume',
    '',
    'complete -o default -F __raft_manager_complete raft-manager',
    '',
  ]);
});
