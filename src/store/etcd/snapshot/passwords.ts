/** Finds and reports the passwords that do not survive a move to etcd, which verifies only bcrypt hashes. */
import type { Users } from '../../machine/auth/users.ts';
import { isBcryptHash } from '../../server/services/auth/passwords.ts';

/** Returns the users who have a password that etcd cannot verify. */
export function usersNeedingPasswords({ users }: Users): string[] {
  return [...users].flatMap(([name, { passwordHash }]) => (isForeignHash(passwordHash) ? [name] : [])).sort();
}

/** Returns the warning about such users. */
export function describePasswordLoss(names: readonly string[]): string {
  return (
    `etcd cannot verify the passwords of these users, so they cannot log in to an etcd that is restored from this snapshot: ${names.map((name) => JSON.stringify(name)).join(', ')}. ` +
    `Run "etcdctl user passwd NAME" for each against a member that runs as "coterie etcd", with a password of at most 72 bytes, and take another snapshot. ` +
    'A restore into Coterie keeps all passwords'
  );
}

export function isForeignHash(hash: string): boolean {
  return hash !== '' && !isBcryptHash(hash);
}
