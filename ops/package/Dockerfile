# In the unpacked tarball:
#   docker build -t commons .
#   docker run -d --name commons --stop-timeout 30 -p 127.0.0.1:8080:8080 -v commons:/var/lib/commons commons
#   docker exec commons cat /var/lib/commons/token
# The base must be no older than the system that built the program.
ARG BASE=debian:stable-slim
FROM ${BASE}
RUN useradd --uid 10001 --user-group --no-create-home commons && install -d -o commons -g commons -m 0700 /var/lib/commons
COPY commons /usr/bin/commons
COPY LICENSE NOTICE /usr/share/doc/commons/
USER 10001:10001
VOLUME /var/lib/commons
EXPOSE 8080 7070 7070/udp
ENTRYPOINT ["commons"]
CMD ["start", "--data", "/var/lib/commons", "--http", "0.0.0.0:8080"]
