// A plugin for Mosquitto 2 that behaves like a cloud broker with tokens: the method OAUTH2-JWT takes a JWT that has not
// expired, and a client is disconnected when its token expires. The signature is not checked.
//
// The declarations are those of mosquitto_broker.h, which few machines have.
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { EXT_AUTH_START = 4, TICK = 9 };
enum { SUCCESS = 0, NOT_SUPPORTED = 10, NOT_AUTHORIZED = 11, LOG_NOTICE = 2 };

struct extended_auth {
    void *future, *client;
    const unsigned char *data;
    void *data_out;
    uint16_t length, length_out;
    const char *method;
};

int mosquitto_callback_register(void *plugin, int event, int (*callback)(int, void *, void *), const void *, void *);
const char *mosquitto_client_id(const void *client);
int mosquitto_kick_client_by_clientid(const char *id, bool with_will);
void mosquitto_log_printf(int level, const char *format, ...);

#define CLIENTS 16
static struct { char id[128]; long expiry; } clients[CLIENTS];

// The claim `exp` of a token, or 0.
static long expiry_of(const unsigned char *token, int length) {
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    static char claims[65536];
    int dots = 0, count = 0, end = 0;
    unsigned bits = 0;
    for (int at = 0; at < length && dots < 2; at++) {
        const char *digit = strchr(digits, token[at]);
        dots += token[at] == '.';
        if (dots != 1 || !digit) continue;
        bits = bits << 6 | (digit - digits);
        if ((count += 6) >= 8) claims[end++] = bits >> (count -= 8);
    }
    claims[end] = 0;
    const char *claim = strstr(claims, "\"exp\":");
    return claim ? atol(claim + 6) : 0;
}

static int authenticate(int event, void *data, void *unused) {
    struct extended_auth *auth = data;
    if (strcmp(auth->method, "OAUTH2-JWT")) return NOT_SUPPORTED;
    const char *id = mosquitto_client_id(auth->client);
    long expiry = expiry_of(auth->data, auth->length);
    if (expiry <= time(NULL)) return NOT_AUTHORIZED;
    int at = 0;
    while (at < CLIENTS - 1 && clients[at].id[0] && strcmp(clients[at].id, id)) at++;
    strncpy(clients[at].id, id, sizeof clients[at].id - 1);
    clients[at].expiry = expiry;
    mosquitto_log_printf(LOG_NOTICE, "Token of %s accepted until %ld.", id, expiry);
    return SUCCESS;
}

static int expire(int event, void *data, void *unused) {
    for (int at = 0; at < CLIENTS; at++) {
        if (clients[at].expiry && clients[at].expiry <= time(NULL)) {
            clients[at].expiry = 0;
            mosquitto_log_printf(LOG_NOTICE, "Token of %s has expired.", clients[at].id);
            mosquitto_kick_client_by_clientid(clients[at].id, false);
        }
    }
    return SUCCESS;
}

int mosquitto_plugin_version(int count, const int *versions) { return 5; }

int mosquitto_plugin_init(void *plugin, void **data, void *options, int count) {
    return mosquitto_callback_register(plugin, EXT_AUTH_START, authenticate, NULL, NULL)
        || mosquitto_callback_register(plugin, TICK, expire, NULL, NULL);
}

int mosquitto_plugin_cleanup(void *data, void *options, int count) { return SUCCESS; }
