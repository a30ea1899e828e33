/** A Better Auth instance as an application would set it up. */
import { betterAuth } from 'better-auth';
import { organization } from 'better-auth/plugins';
import { coterieAdapter } from '../examples/better-auth/adapter.ts';

export const PASSWORD = 'correct horse battery staple';

export function createAuth(store, options = {}) {
  return betterAuth({
    database: coterieAdapter(store),
    baseURL: 'http://127.0.0.1',
    secret: 'a secret for tests, which is long enough: 8f1d0c',
    telemetry: { enabled: false },
    logger: { disabled: true },
    // The real hash takes a tenth of a second of CPU time.
    emailAndPassword: { enabled: true, password: { hash: async (text) => text, verify: async () => true } },
    plugins: [organization({ teams: { enabled: true } })],
    ...options,
  });
}

/** Returns the new user, and the headers of requests in that user's session. */
export async function signUp(auth, email) {
  const body = { name: 'Ada', email, password: PASSWORD };
  const { response, headers } = await auth.api.signUpEmail({ body, returnHeaders: true });
  return { user: response.user, headers: new Headers({ cookie: headers.get('set-cookie') }) };
}

/**
 * Signs up three times with each address, all at once. Returns the ids of the users who signed up, and of those who got
 * mail: from a hook that runs inside the transaction, and from Better Auth's verification.
 */
export async function signUpAtOnce(store, addresses) {
  const [welcomed, verified] = [[], []];
  const auth = createAuth(store, {
    databaseHooks: { account: { create: { before: async ({ userId }) => void welcomed.push(userId) } } },
    emailVerification: { sendOnSignUp: true, sendVerificationEmail: async ({ user }) => void verified.push(user.id) },
  });
  const attempt = (email) =>
    signUp(auth, email).then(
      ({ user }) => [user.id],
      (error) => (error.body?.code?.startsWith('USER_ALREADY_EXISTS') ? [] : Promise.reject(error)),
    );
  const signedUp = await Promise.all(addresses.flatMap((email) => [email, email, email]).map(attempt));
  return { signedUp: signedUp.flat(), welcomed, verified };
}
