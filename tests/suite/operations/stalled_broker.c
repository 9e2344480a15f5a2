/* Pauses tokio's threads after they release a read-write lock, while the file "pause" exists. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

int pthread_rwlock_unlock(pthread_rwlock_t *lock) {
    static __thread int (*unlock)(pthread_rwlock_t *);
    if (!unlock) unlock = dlsym(RTLD_NEXT, "pthread_rwlock_unlock");
    int result = unlock(lock);

    char name[16] = "";
    pthread_getname_np(pthread_self(), name, sizeof name);
    if (strncmp(name, "tokio", 5) == 0 && access("pause", F_OK) == 0) usleep(700000);
    return result;
}
