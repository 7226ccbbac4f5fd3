import { join } from 'node:path';
import { sha256Of } from '#base/shell/digest.ts';
import { writeFile } from '#base/shell/files.ts';
import {
  type AccessRequest,
  type ClientAccess,
  entriesExcept,
  googleKeyFile,
  hostsOf,
  privateDirectory,
  vertexHosts,
} from '../confinement/access.ts';
import { filesIn, homeOf, readSettingsText } from '../settings-files.ts';
import { directoryOf, GEMINI_LOGINS } from './descriptor.ts';

/** The state of other sessions, and the index of their directories, which the client rebuilds. */
const STATE = /^(oauth_creds\.json|history|projects\.json.*|state\.json|tmp)$/;

/** The file that names the project to which a directory of sessions belongs. */
const MARKER = '.project_root';

/**
 * The files and hosts that Gemini CLI needs when it is confined.
 *
 * Source: https://geminicli.com/docs/cli/session-management, https://geminicli.com/docs/get-started/authentication
 */
export async function geminiAccess({ cwd, user }: AccessRequest): Promise<ClientAccess> {
  const directory = directoryOf(user, homeOf(user));
  const sessions = await sessionDirectory(directory, cwd);
  const usesVertex = user.GOOGLE_GENAI_USE_VERTEXAI || user.GOOGLE_CLOUD_LOCATION;
  return {
    readable: [...(await entriesExcept(directory, STATE)), join(directory, 'tmp/bin')],
    login: [...GEMINI_LOGINS.map((name) => join(directory, name)), ...googleKeyFile(user)],
    writable: [sessions, join(directory, 'oauth_creds.json')],
    readOnly: [join(sessions, MARKER)],
    hosts: [
      'generativelanguage.googleapis.com',
      'cloudcode-pa.googleapis.com',
      'oauth2.googleapis.com',
      ...(usesVertex ? vertexHosts(user.GOOGLE_CLOUD_LOCATION) : []),
      ...hostsOf([user.GOOGLE_GEMINI_BASE_URL, user.GOOGLE_VERTEX_BASE_URL, user.CODE_ASSIST_ENDPOINT]),
    ],
  };
}

/** The directory that the client uses for the sessions of `cwd`, if there is one. `parent` is the client's directory. */
export async function findSessionDirectory(parent: string, cwd: string): Promise<string | undefined> {
  for (const directory of await filesIn(join(parent, 'tmp'))) {
    if ((await readSettingsText(join(directory, MARKER))).trim() === cwd) return directory;
  }
  return undefined;
}

/** Like `findSessionDirectory`, but creates the directory if there is none. */
export async function sessionDirectory(parent: string, cwd: string): Promise<string> {
  const found = await findSessionDirectory(parent, cwd);
  if (found !== undefined) return found;
  const name = `raft-manager-${sha256Of(cwd).slice(0, 16)}`;
  const directory = await privateDirectory(join(parent, 'tmp', name));
  await writeFile(join(directory, MARKER), cwd);
  return directory;
}
