# Two sites on one machine, each with one server. README.md says how to start them.
name: rollcall-sites

x-site: &site
  image: ${IMAGE:-rollcall:v1.5.0}
  restart: unless-stopped
  stop_grace_period: 30s
  healthcheck: {test: [CMD, rollcall, ready], interval: 10s}
  environment:
    ROLLCALL_ADMIN_PASSWORD: ${ADMIN_PASSWORD:?create .env as README.md says}

# The containers share a private network, so the link needs no TLS. One between data centres does.
services:
  east:
    <<: *site
    command: [serve, --site=east]
    ports: ["127.0.0.1:8848:8848", "127.0.0.1:9848:9848"]
    volumes: ["east:/var/lib/rollcall"]
  west:
    <<: *site
    command:
      - serve
      - --site=west
      - --follow=http://east:8848
      - --fallback=http://east:8848
      - --fallback-services=*
      - --site-token-file=/run/secrets/site-token
      - --site-plain-text
    secrets: [site-token]
    ports: ["127.0.0.1:8858:8848", "127.0.0.1:9858:9848"]
    volumes: ["west:/var/lib/rollcall"]

volumes:
  east:
  west:

secrets:
  site-token:
    environment: SITE_TOKEN
