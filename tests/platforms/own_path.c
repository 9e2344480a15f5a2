/* A library for LD_PRELOAD that makes a program take the file in EMULATED_PROGRAM for its own executable.
 *
 * The demo starts its own executable, which the kernel cannot run if it is for another processor. With this library,
 * the demo starts a script that calls the emulator instead. The alternative, binfmt_misc, would need root and would
 * change the whole system. */

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

ssize_t readlink(const char *path, char *buffer, size_t size) {
    const char *script = getenv("EMULATED_PROGRAM");
    if (script == NULL || strcmp(path, "/proc/self/exe") != 0) {
        return readlinkat(AT_FDCWD, path, buffer, size);
    }
    size_t length = strnlen(script, size);
    memcpy(buffer, script, length);
    return (ssize_t)length;
}

/* The script and the emulator are programs of the host, which cannot load this library. */
__attribute__((constructor)) static void hide_from_children(void) {
    unsetenv("LD_PRELOAD");
}
